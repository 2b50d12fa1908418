using System.CommandLine;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.CommandLine;
using MultiDc.Host.Consul;
using MultiDc.Host.NameServer;
using MultiDc.Host.Silo;
using MultiDc.Host.Web;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Running;

/// <summary><c>multidc run</c></summary>
internal static class RunCommand
{
    private const string Description = """
        Run one silo until Ctrl-C, SIGTERM or SIGHUP.

        Without a configuration, the command starts a development silo: one datacenter, which only this machine can reach, with its
        data in ./data/dc1. A silo that other machines can reach needs TLS, permissions and a silo key, which 'multidc init' sets up.

        The configuration is read from these sources. Later ones override earlier ones:
          1. appsettings.json in the working folder
          2. the --config file
          3. environment variables that begin with MULTIDC_, such as MULTIDC_MultiDc__Datacenter=dc1
          4. --set and --insecure
          5. the address after --web, --consul or --dns

        At startup, the silo waits until its network address, PostgreSQL and Redis are available and its certificate is valid.
        """;

    public static Command Create(Surroundings surroundings, Action? duringFlush = null)
    {
        var config = new Option<FileInfo?>("--config", "-c") { Description = "A JSON file with the sections MultiDc, Silo and Logging.", HelpName = "file" };
        var set = SetOption(
            "Override a setting, such as Silo:GatewayPort=30001. An empty Web:Address, ConsulApi:Address or Dns:Address closes that port.");
        var web = new Option<string?>("--web")
        {
            Description = "Serve the console, metrics and health checks over HTTP. The address defaults to Web:Address, or else to "
                + $"{WebOptions.DefaultAddress}.",
            HelpName = "address:port",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var consul = new Option<string?>("--consul")
        {
            Description = "Serve the Consul HTTP API for keys, sessions and services. The address defaults to "
                + $"{ConsulSettings.AddressName}, or else to {ConsulApiOptions.DefaultAddress}.",
            HelpName = "address:port",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var dns = new Option<string?>("--dns")
        {
            Description = "Serve DNS for service discovery, with names such as web.service.consul. The address defaults to "
                + $"{DnsOptions.AddressName}, or else to {DnsOptions.DefaultAddress}.",
            HelpName = "address:port",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var insecure = new Option<bool>("--insecure")
        {
            Description = "Run without TLS or enforced permissions, even if other machines can reach the silo. Sets MultiDc:Insecure.",
        };
        var command = new Command("run", Description) { config, set, web, consul, dns, insecure };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var settings = (parsed.GetValue(set) ?? []).Select(ParseSetting).ToList();
            if (parsed.GetValue(insecure))
            {
                settings.Add(new("MultiDc:Insecure", bool.TrueString));
            }

            var configuration = RunConfiguration.Read(surroundings.WorkingFolder, parsed.GetValue(config)?.FullName, settings);
            OpenPort(web, "Web:Address", WebOptions.DefaultAddress);
            OpenPort(consul, ConsulSettings.AddressName, ConsulApiOptions.DefaultAddress);
            OpenPort(dns, DnsOptions.AddressName, DnsOptions.DefaultAddress);
            await surroundings.Out.WriteLineAsync($"configuration: {string.Join(", then ", configuration.Sources)}").ConfigureAwait(false);
            foreach (var warning in IdleSettings.FindUnprefixedVariables())
            {
                await surroundings.Error.WriteLineAsync($"multidc: {warning}").ConfigureAwait(false);
            }

            try
            {
                var (multiDc, silo) = SiloConfiguration.Read(configuration.Values);
                if (silo.BatchScheduling && BatchScheduling.Use() is { } refusal)
                {
                    await surroundings.Error.WriteLineAsync($"multidc: the silo runs without batch scheduling, because the system does not allow it: {refusal}").ConfigureAwait(false);
                }

                await RunAsync(configuration, multiDc, silo, surroundings, duringFlush, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception exception) when (StartProblem.Explain(exception) is { } problem)
            {
                throw problem;
            }

            return (int)ExitCode.Done;

            void OpenPort(Option<string?> flag, string setting, string usual)
            {
                if (parsed.GetResult(flag) is null)
                {
                    return;
                }

                var configured = configuration.Values[setting];
                var address = parsed.GetValue(flag) ?? (string.IsNullOrEmpty(configured) ? usual : configured);
                if (configured is not null && configured != address)
                {
                    surroundings.Error.WriteLine($"multidc: {flag.Name} overrides {setting} '{configured}' with {address}");
                }

                configuration.Values[setting] = address;
                configuration = configuration with { Sources = [.. configuration.Sources, flag.Name] };
            }
        });
        return command;
    }

    public static Option<string[]> SetOption(string description) => new("--set", "-s")
    {
        Description = $"{description} Can be specified more than once.",
        HelpName = "Section:Key=Value",
        Arity = ArgumentArity.OneOrMore,
    };

    private static async Task RunAsync(
        RunConfiguration configuration, MultiDcOptions multiDc, SiloOptions silo, Surroundings surroundings, Action? duringFlush,
        CancellationToken cancellationToken)
    {
        var output = surroundings.Out;
        var web = WebFace.ReadOptions(configuration.Values, multiDc, configuration.IsForDevelopment);
        var consul = ConsulSettings.Read(configuration.Values, multiDc);
        var dns = DnsOptions.Read(configuration.Values, multiDc);
        foreach (var setting in IdleSettings.FindDoubtful(configuration.Values, silo, web, consul?.Options, dns))
        {
            await surroundings.Error.WriteLineAsync($"multidc: {setting.Warning}").ConfigureAwait(false);
        }

        var wait = new StartWait(output, surroundings.Time);
        await wait.UntilClockAsync(multiDc, surroundings.Time, cancellationToken).ConfigureAwait(false);
        var host = await SiloHost.BuildAsync(configuration.Values, wait, duringFlush, cancellationToken).ConfigureAwait(false);
        await using var disposing = ((IAsyncDisposable)host).ConfigureAwait(false);
        if (host.Services.GetRequiredService<IOptions<MultiDcOptions>>().Value.Memory is { IsDivided: true } memory)
        {
            await output.WriteLineAsync($"memory: {memory}").ConfigureAwait(false);
        }

        await wait.UntilAddressAsync(silo.ListensOn, silo.ListenSetting, cancellationToken).ConfigureAwait(false);
        ListeningPorts.Require(silo);
        if (web is not null)
        {
            await wait.UntilAddressAsync(WebAddress.Parse(web.Address)!.Address, "Web:Address", cancellationToken).ConfigureAwait(false);
        }

        // Before the silo starts, and until it has stopped.
        var face = await WebFace.StartAsync(web, multiDc, host.Services, cancellationToken).ConfigureAwait(false);
        await using var closing = face.ConfigureAwait(false);
        if (consul is not null)
        {
            await wait.UntilAddressAsync(consul.Endpoint.Address, ConsulSettings.AddressName, cancellationToken).ConfigureAwait(false);
            ListeningPorts.Require(consul.Endpoint, $"--consul or {ConsulSettings.AddressName}");
        }

        if (dns is not null)
        {
            await wait.UntilAddressAsync(dns.Endpoint.Address, DnsOptions.AddressName, cancellationToken).ConfigureAwait(false);
            ListeningPorts.Require(dns.Endpoint, $"--dns or {DnsOptions.AddressName}");
        }

        if (silo.Clustering == SiloClustering.Redis)
        {
            await wait.UntilRedisAsync(silo.Redis, cancellationToken).ConfigureAwait(false);
        }

        var single = silo.Clustering == SiloClustering.Single ? new SingleSilo(multiDc, host.Services) : null;
        if (single is not null)
        {
            await single.RequireSilentGatewaysAsync(cancellationToken).ConfigureAwait(false);
        }

        await host.StartAsync(cancellationToken).ConfigureAwait(false);
        surroundings.HasStarted();
        await FoundingWait.UntilRingAsync(host.Services, multiDc, cancellationToken).ConfigureAwait(false);
        var name = silo.Name.Length > 0 ? silo.Name : $"{multiDc.Datacenter}/silo-1";
        var gateway = new IPEndPoint(IPAddress.Parse(silo.Address), silo.GatewayPort);
        await output.WriteLineAsync($"silo {name} of datacenter {multiDc.Datacenter} serves on gateway {gateway}").ConfigureAwait(false);
        if (face.Address is { } address)
        {
            await output.WriteLineAsync($"the console is at {address}").ConfigureAwait(false);
        }

        await output.FlushAsync(cancellationToken).ConfigureAwait(false);
        var (own, shared) = (IPAddress.Parse(silo.Address), TextWriter.Synchronized(output));
        Task[] parts =
        [
            consul is null ? Task.CompletedTask : ConsulFace.RunAsync(consul, host.Services, own, shared, cancellationToken),
            dns is null ? Task.CompletedTask : DnsFace.RunAsync(dns, host.Services, own, shared, cancellationToken),
            single is null ? Task.CompletedTask : single.RequireOwnReplicasAsync(cancellationToken),
        ];
        try
        {
            await foreach (var ended in Task.WhenEach(parts).ConfigureAwait(false))
            {
                await ended.ConfigureAwait(false);
            }
        }
        catch (CommandException)
        {
            // A port was taken while the silo started, or it is a second silo. It leaves its cluster as usual.
            await host.StopAsync(CancellationToken.None).ConfigureAwait(false);
            throw;
        }

        await host.WaitForShutdownAsync(cancellationToken).ConfigureAwait(false);
        await output.WriteLineAsync($"silo {name} has stopped").ConfigureAwait(false);
    }

    public static KeyValuePair<string, string?> ParseSetting(string text) => text.Split('=', 2) is [{ Length: > 0 } key, var value]
        ? new(key, value)
        : throw new CommandException(ExitCode.WrongUsage, $"--set '{text}' is not of the form Section:Key=Value");
}
