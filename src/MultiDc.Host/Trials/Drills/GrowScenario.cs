using System.Text.Json;
using MultiDc.Raft;

namespace MultiDc.Trials.Drills;

/// <summary>
/// Silos join and leave all datacenters, and replicas move. Meanwhile silos are killed, one at a time: those that replicas leave, those
/// that they move to, and those with the leaders.
/// </summary>
internal sealed class GrowScenario(DrillStage stage, IRandomSource random)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan KillPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(3);

    public async Task PlayAsync()
    {
        foreach (var silo in stage.System.Silos.Values.Select(static silos => silos[^1]))
        {
            if (await stage.System.StateOfAsync(silo, stage.Stop) == "stopped")
            {
                stage.Tell($"{silo} joins");
                await stage.DoAsync("start", silo);
            }
        }

        await OperateAsync("balance", "on");
        await KillUntilSettledAsync("replicas are spread over the silos");
        foreach (var (datacenter, silos) in stage.System.Silos)
        {
            await OperateAsync("silo", "drain", $"{datacenter}/{silos[0]}");
        }

        await KillUntilSettledAsync("replicas leave the first silo of each datacenter");
    }

    // The time-out is generous, because the silo that is asked may have just been killed.
    private Task<string> OperateAsync(params string[] command) =>
        stage.System.AskAsync(stage.Stop, ["multidc", stage.System.Datacenters.First(), .. command, "--timeout", "60"]);

    private async Task KillUntilSettledAsync(string what)
    {
        stage.Tell(what);
        var startedAt = stage.Time.GetTimestamp();
        while (!await IsSettledAsync())
        {
            if (stage.Time.GetElapsedTime(startedAt) > Patience)
            {
                var balance = await OperateAsync("balance");
                throw new DrillFailedException($"replicas still move after {Patience.TotalMinutes:0} minutes: {balance}");
            }

            var view = await stage.ViewAsync(stage.System.Datacenters.First());
            var datacenter = stage.System.FullDatacenters[random.Next(0, stage.System.FullDatacenters.Count)];
            var silos = stage.System.Silos[datacenter];
            var victim = silos[random.Next(0, silos.Count)];
            await stage.FaultAsync(
                $"kill -9 of {victim} while replicas move", datacenter, view.LedBy(datacenter), () => stage.DoAsync("kill", victim), Outage,
                () => stage.DoAsync("start", victim));
            await stage.WaitAsync(KillPause);
        }
    }

    private async Task<bool> IsSettledAsync()
    {
        foreach (var line in (await OperateAsync("balance", "--json")).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var report = JsonDocument.Parse(line).RootElement;
            if (!report.TryGetProperty("later", out var later) || later.GetInt32() > 0 || report.GetProperty("moves").GetArrayLength() > 0)
            {
                return false;
            }
        }

        return true;
    }
}
