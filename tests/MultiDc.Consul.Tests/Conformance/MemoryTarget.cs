namespace MultiDc.Consul.Tests.Conformance;

internal sealed class MemoryTarget(MemoryGateway memory) : Target
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(10);

    public override Api Api => memory.Api;

    public override bool IsMultiDc => true;

    public override Task<Task<Answer>> BlockAsync(string target) => memory.Gateway.BlockAsync(target);

    public override Task PassAsync(TimeSpan span)
    {
        memory.Time.Advance(span);
        return Task.CompletedTask;
    }

    public override async Task<bool> LastsAsync(TimeSpan least, TimeSpan most, Func<Task> begin, Func<Task<bool>> hasEnded)
    {
        await begin();
        memory.Time.Advance(least - Moment);

        // A round trip gives an early end the time to show.
        await Api.GetAsync("/v1/kv/nothing");
        if (await hasEnded())
        {
            return false;
        }

        memory.Time.Advance(most - least + Moment);
        return await Wait.UntilAsync($"the end after {most}", hasEnded, static ended => ended);
    }

    public override async Task RunSlowAsync(params Func<Task>[] rows)
    {
        foreach (var row in rows)
        {
            await row();
        }
    }
}
