using System.Reflection;
using System.Text.RegularExpressions;
using MultiDc.ConsulClients.Tests.Page;

namespace MultiDc.ConsulClients.Tests.Support;

/// <summary>
/// The one <c>multidc run --consul</c> that the tests share, started as docs/develop/consul.md says. Each test has keys and
/// services of its own. The silo ends with the process of the tests, because its shell then sees the end of its input.
/// </summary>
internal sealed partial record SharedSilo(Shell Shell, int ApiPort, int GatewayPort)
{
    private static readonly Lazy<Task<SharedSilo>> Started = new(StartAsync);

    private static readonly string HostAssembly = typeof(SharedSilo).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
        .Single(static metadata => metadata.Key == nameof(HostAssembly)).Value!.Replace('\\', '/');

    /// <summary>The command of the page that starts it.</summary>
    public static string Command { get; } = ConsulPage.StepsOf("Checks").OfType<Command>().Single(static step => step.Stays).Text;

    public static Task<SharedSilo> GetAsync() => Started.Value;

    /// <summary>Defines the command <c>multidc</c> for a silo that has these ports in place of the default ones.</summary>
    public static string DefineMultiDc(int gatewayPort) => $$"""
        multidc() {
            case $1 in
                run) set -- "$@" --set Silo:GatewayPort={{gatewayPort}} --set Silo:SiloPort={{TestPorts.Next()}} ;;
                certs | playground) ;;
                *) set -- "$@" --gateway dc1=127.0.0.1:{{gatewayPort}} ;;
            esac
            dotnet '{{HostAssembly}}' "$@"
        }
        """;

    /// <summary>Opens a shell whose clients talk to the silo.</summary>
    public static async Task<Shell> OpenShellAsync(ITestOutputHelper output)
    {
        var silo = await GetAsync();
        var shell = new Shell(output);
        await shell.RunAsync($"export CONSUL_HTTP_ADDR=127.0.0.1:{silo.ApiPort}");
        return shell;
    }

    private static async Task<SharedSilo> StartAsync()
    {
        var shell = new Shell(output: null);

        // Shows that the tests of clients expect what Consul does.
        if (Environment.GetEnvironmentVariable("MULTIDC_REAL_CONSUL") == "1")
        {
            return new(shell, await RealConsul.StartAsync(shell), TestPorts.Next());
        }

        var gatewayPort = TestPorts.Next();
        await shell.RunAsync(DefineMultiDc(gatewayPort));
        await shell.RunAsync($"{Command.Replace("--consul", "--consul 127.0.0.1:0", StringComparison.Ordinal)} > silo.log 2>&1 &");
        var log = await shell.WaitForFileAsync("silo.log", "names the address of the API", Address().IsMatch);
        return new(shell, int.Parse(Address().Match(log).Groups[1].Value), gatewayPort);
    }

    [GeneratedRegex(@"Consul's API is at http://127\.0\.0\.1:(\d+)\D")]
    private static partial Regex Address();
}
