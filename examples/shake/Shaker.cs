// The shake loop of docs/reference/emulation.md#the-shake-loop. It was run with .NET 8 and plain HTTP requests.

using System;
using System.Net.Http;
using System.Net.Http.Json;
using System.Threading.Tasks;

static class Shaker
{
    record Step(int Run, bool Passed, string? Message);

    static readonly HttpClient Http = new();

    static async Task<Step> Call(string method, object? argument)
    {
        using var response = await Http.PostAsJsonAsync($"http://127.0.0.1:8000/_snowglobe/db/csharp/{method}", new[] { argument });
        return (await response.Content.ReadFromJsonAsync<Step>())!;
    }

    // The clients of scenario must use the endpoint http://127.0.0.1:8000/db/csharp.
    public static async Task Shake(Func<Task> scenario)
    {
        var step = await Call("shake", new { faults = "extended" });
        while (step.Run > 0)
        {
            string? error = null;
            try { await scenario(); }
            catch (Exception e) { error = e.Message; }
            step = await Call("ran", error);
        }
        if (!step.Passed) throw new Exception(step.Message);
    }
}
