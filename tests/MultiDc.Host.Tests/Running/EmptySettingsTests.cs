using System.Collections;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Host.Consul;
using MultiDc.Host.Running;
using MultiDc.Host.Silo;
using MultiDc.Host.Tests.Commands;
using MultiDc.Host.Web;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Tests.Running;

/// <summary>Empties each setting, as a template with an unset variable does. It is refused by name, or counts as absent.</summary>
[Collection(Alone.Name)]
public sealed class EmptySettingsTests : IDisposable
{
    private static readonly Dictionary<string, string?> Valid = new()
    {
        ["MultiDc:Datacenter"] = "dc1",
        ["MultiDc:Datacenters:0:Name"] = "dc1",
        ["MultiDc:Datacenters:0:Gateways:0"] = "127.0.0.1:1",
        ["MultiDc:DataFolder"] = "data",
        ["MultiDc:Keyspaces:0:Name"] = "default",
        ["Web:Address"] = "127.0.0.1:0",
        ["ConsulApi:Address"] = "127.0.0.1:0",
    };

    private static readonly string[] OfClient = [.. PathsOf("MultiDc", typeof(MultiDcClientOptions))];
    private static readonly string[] OfSilo = [.. PathsOf("MultiDc", typeof(MultiDcOptions))];

    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public void In_the_file_of_multidc_run() => Walk(
        [
            .. OfSilo, .. PathsOf("Silo", typeof(SiloOptions)), .. PathsOf("Web", typeof(WebOptions)),
            .. PathsOf("ConsulApi", typeof(ConsulApiOptions)),
        ],
        file =>
        {
            var values = RunConfiguration.Read(folder.Path, file, []).Values;
            var (multiDc, silo) = SiloConfiguration.Read(values);
            return new object?[]
            {
                silo, WebFace.ReadOptions(values, multiDc), ConsulSettings.Read(values, multiDc)?.Options,
                SiloSettings.Read(values, static _ => { }),
            };
        });

    [Fact]
    public void In_the_silo_of_an_application() =>
        Walk(OfSilo.Union(OfClient), static file => SiloSettings.Read(Load(file), static _ => { }));

    [Fact]
    public void In_a_client() => Walk(OfClient, static file =>
    {
        MultiDcClientOptions? read = null;
        new ServiceCollection().AddMultiDcClient(Load(file), options => read = options);
        return read;
    });

    [Fact]
    public void In_the_file_of_a_command() => Walk(
        [.. PathsOf("MultiDc", typeof(MultiDc.Routing.MultiDcTopologyOptions)), "Silo:Address", "Silo:GatewayPort"], ReadAsCommand);

    [Fact]
    public void A_null_from_code_is_refused_too()
    {
        var refusal = Assert.Throws<OptionsValidationException>(static () => SiloSettings.Read(
            new ConfigurationBuilder().AddInMemoryCollection(Valid).Build(),
            static options =>
            {
                options.SiloKey = options.Keyspaces[0].Name = null!;
                options.Datacenters.Add(new() { Name = null!, Gateways = { null! } });
                options.Access.Administrators.Add(null!);
                options.Access.OrleansInterfaces.Add(null!);
            }));

        Assert.All(
            ["SiloKey", "keyspace name", "datacenter name", "gateway ''", "Administrators"],
            cause => Assert.Contains(cause, refusal.Message, StringComparison.Ordinal));
    }

    private static IConfiguration Load(string file) => new ConfigurationBuilder().AddJsonFile(file).Build();

    private static object? ReadAsCommand(string file)
    {
        var command = new CommandRun(new());
        var (exitCode, _, error) = Task.Run(() => command.RunAsync("put", "k", "v", "--config", file)).GetAwaiter().GetResult();
        return exitCode == 0 ? command.Topology
            : exitCode == 78 ? throw new OptionsValidationException("", typeof(object), [error])
            : throw new InvalidOperationException(error);
    }

    private static IEnumerable<string> PathsOf(string path, Type type) =>
        type.IsGenericType && type.IsAssignableTo(typeof(IEnumerable)) ? [path, .. PathsOf($"{path}:0", type.GenericTypeArguments[0])]
        : type.IsClass && type != typeof(string) ? type.GetProperties().Where(static one => one.CanWrite)
            .SelectMany(one => PathsOf($"{path}:{one.Name}", one.PropertyType)).Prepend(path)
        : [path];

    private void Walk(IEnumerable<string> paths, Func<string, object?> read)
    {
        var usual = Try(Valid);
        Assert.DoesNotMatch("^(refused|crashed)", usual);
        var wrong = new List<string>();
        foreach (var path in paths.Where(static path => path != "MultiDc"))
        {
            var others = Valid.Where(one => !$"{one.Key}:".StartsWith($"{path}:", StringComparison.Ordinal)).ToDictionary();
            var absent = others.Count == Valid.Count ? usual : Try(others);
            var name = path.Split(':').Last(static part => part != "0").TrimEnd('s');
            foreach (var empty in new[] { "", null })
            {
                var outcome = Try(new(others) { [path] = empty });
                if (!Regex.IsMatch(outcome, $"(?is)^refused.*{name}") && (outcome != absent || outcome.StartsWith("crashed")))
                {
                    var differing = string.Join(',', outcome.Split(',').Except(absent.Split(',')));
                    wrong.Add($"{path} = {JsonSerializer.Serialize(empty)}: {differing}");
                }
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));

        string Try(Dictionary<string, string?> settings)
        {
            var options = "";
            var file = folder.File("given.json", JsonSerializer.Serialize(settings));
            return Record.Exception(() => options = JsonSerializer.Serialize(read(file))) switch
            {
                null => options,
                OptionsValidationException refusal => $"refused: {refusal.Message}",
                var crash => $"crashed: {crash.GetType().Name}: {crash.Message}",
            };
        }
    }
}
