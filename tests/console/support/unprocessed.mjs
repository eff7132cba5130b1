// An endpoint may leave a batch unprocessed, and the console then has to send it again.

const FIELDS = { BatchGetItem: 'UnprocessedKeys', BatchWriteItem: 'UnprocessedItems' };

/** Returns the page's next request of this operation as unprocessed. */
export async function deferBatch(page, { endpoint }, operation) {
  const deferral = { hasOccurred: false };
  await page.route(`${endpoint}/`, (route) => {
    const request = route.request();
    if (deferral.hasOccurred || !request.headers()['x-amz-target']?.endsWith(`.${operation}`)) return route.fallback();
    deferral.hasOccurred = true;
    return route.fulfill({ json: { Responses: {}, [FIELDS[operation]]: request.postDataJSON().RequestItems } });
  });
  return deferral;
}
