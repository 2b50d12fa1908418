using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Connecting;
using MultiDc.Grains;
using MultiDc.Host.Doctor;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Web;

/// <summary><c>multidc doctor</c> for the console. It asks through the silo's own connections, with the silo's permissions.</summary>
internal sealed class ConsoleDoctor(MultiDcTopologyOptions topology, IServiceProvider silo) : IDoctor
{
    private const int MaxFindings = 100;

    private static readonly TimeSpan QuestionLimit = TimeSpan.FromSeconds(5);

    public async Task<DoctorAnswers> ExamineAsync()
    {
        var client = silo.GetRequiredService<IMultiDcClient>();
        var surroundings = new Surroundings
        {
            In = Stream.Null,
            Out = TextWriter.Null,
            Error = TextWriter.Null,
            ErrorIsTerminal = false,
            WorkingFolder = Environment.CurrentDirectory,
            Time = silo.GetRequiredService<TimeProvider>(),
            Connect = (_, _, _) => Task.FromResult(new ClientConnection(client, static () => default) { Links = client.Links }),
        };
        var facts = await new FactFinder(surroundings, topology, QuestionLimit, verbose: false, MachineNameResolver.Instance)
            .FindAsync(config: null, backups: null, default, silo.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping)
            .ConfigureAwait(false);
        facts = facts with
        {
            Datacenters = await Task.WhenAll(facts.Datacenters.Select(one => AskAgainAsync(one, client.Links, surroundings.Time)))
                .ConfigureAwait(false),
        };
        return Show(facts);
    }

    /// <summary>Findings about applications quote their keys, so a visitor who may not read keys is told to run the command.</summary>
    internal static DoctorAnswers Show(SystemFacts facts)
    {
        const string Reason = "they read keys, which this console does not show you. Run 'multidc doctor'";
        var whole = Examination.Of(facts);
        var withoutKeys = new Diagnosis(
            [.. whole.Findings.Where(static one => !ReadsKeys(one.Check))],
            [new(FactFinder.KeyChecks, Reason), .. whole.Unchecked.Where(static one => !ReadsKeys(one.Check))]);
        return new(AnswerOf(whole, facts.At), AnswerOf(withoutKeys, facts.At));
    }

    private static bool ReadsKeys(string check) => check is Check.Applications or Check.Indexes or FactFinder.KeyChecks;

    private static DoctorAnswer AnswerOf(Diagnosis diagnosis, DateTimeOffset at)
    {
        var (findings, skipped) = diagnosis;
        var shown = findings.Take(MaxFindings).Select(static one =>
            new ShownFinding(DiagnosisWriter.NameOf(one.Severity), one.Check, one.Text, one.Remedy));
        var missed = skipped.Take(MaxFindings).Select(static one => new MissedCheck(one.Check, one.Reason));
        var omitted = Math.Max(0, findings.Count - MaxFindings) + Math.Max(0, skipped.Count - MaxFindings);
        return new(at.ToUnixTimeMilliseconds(), [.. shown], [.. missed], Omitted: omitted);
    }

    // A silo asks a gateway whom it reaches only when it connects. A gateway that had just started reached nobody then.
    private static async Task<DatacenterFacts> AskAgainAsync(DatacenterFacts datacenter, IDatacenterLinks? links, TimeProvider time)
    {
        if (datacenter.System is null || links is null || !links.TryGetLink(datacenter.Name, out var link)
            || !link.TryGetGrain<ISystemGrain>(datacenter.Name.Value, out var grain))
        {
            return datacenter;
        }

        try
        {
            return datacenter with { System = await grain.DescribeAsync().WaitAsync(QuestionLimit, time).ConfigureAwait(false) };
        }
        catch (Exception exception) when (exception is TimeoutException or OrleansException)
        {
            return new(datacenter.Name, false, exception.Message);
        }
    }
}
