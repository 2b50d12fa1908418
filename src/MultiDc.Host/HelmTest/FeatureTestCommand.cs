using System.CommandLine;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json;
using MultiDc.CommandLine;
using MultiDc.Host.Doctor;
using MultiDc.Routing.Links;

namespace MultiDc.Host.HelmTest;

/// <summary>
/// Takes the place of <c>multidc status</c> in the pod with which <c>helm test</c> checks optional features. A variable selects it, because
/// the chart also runs the image of release 0.6.0, which has no command for it.
/// </summary>
internal static class FeatureTestCommand
{
    public const string Variable = "MULTIDC_HELM_TEST";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    /// <summary>Returns null unless the variable is set.</summary>
    public static Command? CreateIfRequested(Surroundings surroundings)
    {
        if (surroundings.Variable(Variable) is not { Length: > 0 } json)
        {
            return null;
        }

        var connecting = new ConnectOptions(surroundings);
        var command = new Command("status", $"Wait until the features in {Variable} work.");
        connecting.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var topology = connecting.TopologyOf(parsed);
            var finder = new FactFinder(surroundings, topology, FeatureProbes.Limit, verbose: false, MachineNameResolver.Instance)
            {
                SkipsApplications = true,
            };
            var end = surroundings.Time.GetUtcNow() + connecting.TimeoutOf(parsed);
            var allWork = true;
            foreach (var (name, probe) in ProbesOf(Parse(json), finder, cancellationToken))
            {
                var result = await TryAsync(probe, cancellationToken).ConfigureAwait(false);
                while (!result.Works && surroundings.Time.GetUtcNow() < end)
                {
                    await Task.Delay(Pause, surroundings.Time, cancellationToken).ConfigureAwait(false);
                    result = await TryAsync(probe, cancellationToken).ConfigureAwait(false);
                }

                allWork &= result.Works;
                await surroundings.Out.WriteLineAsync($"{(result.Works ? "ok    " : "FAILED")}  {name}: {result.Detail}")
                    .ConfigureAwait(false);
            }

            return (int)(allWork ? ExitCode.Done : ExitCode.NeedsMending);
        });
        return command;
    }

    private static Features Parse(string json)
    {
        try
        {
            return JsonSerializer.Deserialize<Features>(json) ?? throw new JsonException("it is null");
        }
        catch (JsonException exception)
        {
            throw new CommandException(ExitCode.WrongConfiguration, $"{Variable} is not a list of features: {exception.Message}");
        }
    }

    private static IEnumerable<(string Name, Func<Task<FeatureResult>> Probe)> ProbesOf(
        Features features, FactFinder finder, CancellationToken cancellationToken)
    {
        if (features.Backups)
        {
            yield return ("backups", async () =>
                FeatureProbes.JudgeBackups(await finder.FindAsync(null, null, TimeSpan.Zero, cancellationToken).ConfigureAwait(false)));
        }

        foreach (var port in features.Consul)
        {
            yield return ($"Consul API at {port}", () => FeatureProbes.AskConsulAsync(port, cancellationToken));
        }

        foreach (var port in features.Dns)
        {
            yield return ($"DNS at {port}", () => FeatureProbes.AskDnsAsync(port, features.DnsDomain, cancellationToken));
        }

        foreach (var port in features.Metrics)
        {
            yield return ($"metrics at {port}", () => FeatureProbes.ScrapeAsync(port, features.MetricsFolder, cancellationToken));
        }
    }

    private static async Task<FeatureResult> TryAsync(Func<Task<FeatureResult>> probe, CancellationToken cancellationToken)
    {
        try
        {
            return await probe().ConfigureAwait(false);
        }
        catch (Exception exception) when (!cancellationToken.IsCancellationRequested
            && exception is HttpRequestException or SocketException or IOException or CryptographicException or OperationCanceledException)
        {
            return new(false, exception.GetBaseException().Message);
        }
    }
}
