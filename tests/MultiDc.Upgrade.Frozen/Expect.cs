namespace MultiDc.Upgrade.Frozen;

internal static class Expect
{
    private const int Attempts = 600;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    public static async Task<Applied> AppliedAsync(Task<WriteResult> write) =>
        await write as Applied ?? throw new InvalidOperationException($"A write was not applied: {await write}");

    /// <summary>Asks until the answer is good, and returns it. The exception has the last answer.</summary>
    public static async Task<T> EventuallyAsync<T>(string what, Func<Task<T>> ask, Func<T, bool> isGood)
    {
        for (var attempt = 1; ; attempt++)
        {
            var answer = await ask();
            if (isGood(answer))
            {
                return answer;
            }

            if (attempt == Attempts)
            {
                throw new TimeoutException($"Waited in vain for {what}. The last answer was '{answer}'.");
            }

            await Task.Delay(Pause);
        }
    }
}
