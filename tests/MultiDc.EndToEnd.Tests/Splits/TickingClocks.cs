namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>Grains that count the ticks of their reminders. Each datacenter registers some.</summary>
internal sealed class TickingClocks
{
    private const int ClocksPerApplication = 2;

    // One tick may have been under way already.
    private const int NewTicks = 2;

    private readonly Dictionary<string, int> ticks = [];

    public int Ticks => ticks.Values.Sum();

    public async Task StartAsync(IEnumerable<ApplicationProcess> applications)
    {
        foreach (var application in applications)
        {
            for (var number = 0; number < ClocksPerApplication; number++)
            {
                var path = $"clocks/{application.Datacenter}-{number}";
                await application.PostAsync(path);
                ticks[path] = 0;
            }
        }
    }

    /// <summary>Waits until every reminder has ticked again, including those that a killed application has registered.</summary>
    public async Task UntilAllTickAsync(ApplicationProcess reader)
    {
        foreach (var (path, before) in ticks.ToList())
        {
            ticks[path] = await reader.GetAsync<int>(path);
            Assert.True(ticks[path] >= before, $"violation: {path} went back from {before} to {ticks[path]} ticks");
        }

        foreach (var (path, before) in ticks.ToList())
        {
            ticks[path] = await Until.SeenAsync($"{path} ticks", () => reader.GetAsync<int>(path), count => count >= before + NewTicks);
        }
    }
}
