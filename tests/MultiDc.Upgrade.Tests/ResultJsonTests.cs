namespace MultiDc.Upgrade.Tests;

[Trait("Group", "compatibility")]
public sealed class ResultJsonTests
{
    [EarlierReleaseFact]
    public async Task With_the_switch_results_have_the_json_that_release_0_2_0_writes()
    {
        var then = (await (await Release.EarlierAsync("0.2.0")).Program("json").RunAsync()).EnsureSuccess().Output;
        var now = (await Release.Today.Program("json").RunAsync()).EnsureSuccess().Output;

        Assert.Contains("""{"revision":{"value":5}}""", then);
        Assert.Equal(then, now);
    }
}
