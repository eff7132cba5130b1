// The shake loop of docs/reference/emulation.md#the-shake-loop. It was run with Java 17 and plain HTTP requests.

import java.net.URI;
import java.net.http.*;
import java.util.concurrent.Callable;

class Shake {
    static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    static String call(String method, String args) throws Exception {
        var uri = URI.create("http://127.0.0.1:8000/_snowglobe/db/java/" + method);
        var request = HttpRequest.newBuilder(uri).POST(HttpRequest.BodyPublishers.ofString(args)).build();
        return HTTP.send(request, HttpResponse.BodyHandlers.ofString()).body();
    }

    // The clients of scenario must use the endpoint http://127.0.0.1:8000/db/java.
    static void shake(Callable<?> scenario) throws Exception {
        var step = call("shake", "[{\"faults\":\"extended\"}]");
        while (step.startsWith("{\"run\":")) {
            var error = "null";
            try {
                scenario.call();
            } catch (Exception | AssertionError e) {
                error = '"' + e.toString().replaceAll("[\\\\\"\\p{Cntrl}]", " ") + '"';
            }
            step = call("ran", "[" + error + "]");
        }
        if (!step.startsWith("{\"passed\":true")) throw new AssertionError(step);
    }
}
