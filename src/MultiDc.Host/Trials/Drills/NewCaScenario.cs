using MultiDc.CommandLine.Certificates;

namespace MultiDc.Trials.Drills;

/// <summary>
/// All silos and clients get new certificates, and then a new CA, in the steps of <c>docs/operate/security.md</c>. After each step new
/// clients connect. Removing the old CA closes the connections that still use it. At the end a silo is restarted.
/// </summary>
internal sealed class NewCaScenario(DrillStage stage)
{
    private const string Exchanged = "New certificates are used";
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(365);

    /// <summary>
    /// Processes read their files every 30 s, and once more after a second. The load processes do not say when they have.
    /// </summary>
    private static readonly TimeSpan Reading = TimeSpan.FromSeconds(35);

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(500);

    private readonly CertificateFolder certificates = new(FolderIn(stage.System), stage.Time);

    /// <summary>The certificates that <c>local.sh up --tls</c> has created.</summary>
    public static string FolderIn(LocalSystem system) => Path.Combine(system.Folder, "certs");

    public async Task PlayAsync()
    {
        await ExchangeAsync("new certificates", IssueAll);
        await ExchangeAsync("a new CA is trusted too", () => certificates.CreateAuthority());
        await ExchangeAsync("new certificates of the new CA", IssueAll);
        await ExchangeAsync("the old CA is not trusted any more", () => certificates.ForgetAuthorities());
        var datacenter = stage.System.FullDatacenters[0];
        await DrillScenarios.RestartAsync(stage, datacenter, stage.System.Silos[datacenter][0]);
    }

    private void IssueAll()
    {
        certificates.IssueForClient("admin", Lifetime);
        foreach (var datacenter in stage.System.Datacenters)
        {
            certificates.IssueForSilos(datacenter, Lifetime);
        }
    }

    private async Task ExchangeAsync(string what, Action step)
    {
        var wanted = stage.System.CountInLogs(Exchanged) + stage.System.Silos.Values.Sum(static silos => silos.Count);
        var first = stage.System.FullDatacenters[0];
        var view = await stage.ViewAsync(first);
        await stage.FaultAsync(what, first, [.. view.LeaderOf.Keys.Order()], Begin, Reading, ConnectAsync);

        Task Begin()
        {
            step();
            return Task.CompletedTask;
        }

        async Task ConnectAsync()
        {
            await UntilAllUseThemAsync(wanted);
            foreach (var datacenter in stage.System.Datacenters)
            {
                await stage.DoAsync("multidc", datacenter, "status", "--timeout", "60");
            }
        }
    }

    private async Task UntilAllUseThemAsync(int wanted)
    {
        var startedAt = stage.Time.GetTimestamp();
        while (stage.System.CountInLogs(Exchanged) < wanted)
        {
            if (stage.Time.GetElapsedTime(startedAt) > Patience)
            {
                throw new DrillFailedException($"not all silos use the new files; the logs are below {stage.System.Folder}");
            }

            await stage.WaitAsync(LookPause);
        }
    }
}
