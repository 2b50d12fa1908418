using System.Collections;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Host.Consul;
using MultiDc.Host.NameServer;
using MultiDc.Host.Running;
using MultiDc.Host.Silo;
using MultiDc.Host.Tests.Commands;
using MultiDc.Host.Web;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Tests.Running;

/// <summary>
/// Empties each setting, as a template with an unset variable does. A number, time or switch keeps its default, with a warning. Any other
/// setting is refused by name, or counts as absent.
/// </summary>
[Collection(Alone.Name)]
[Trait("Tier", "quick")]
public sealed class EmptySettingsTests : IDisposable
{
    private static readonly Dictionary<string, string?> Valid = new()
    {
        ["MultiDc:Datacenter"] = "dc1",
        ["MultiDc:Datacenters:0:Name"] = "dc1",
        ["MultiDc:Datacenters:0:Gateways:0"] = "127.0.0.1:1",
        ["MultiDc:DataFolder"] = "data",
        ["MultiDc:Keyspaces:0:Name"] = "default",
        ["Dns:Address"] = "127.0.0.1:0",
        ["Web:Address"] = "127.0.0.1:0",
        ["ConsulApi:Address"] = "127.0.0.1:0",
    };

    private static readonly Setting[] OfClient = [.. PathsOf("MultiDc", typeof(MultiDcClientOptions))];
    private static readonly Setting[] OfSilo = [.. PathsOf("MultiDc", typeof(MultiDcOptions))];

    private readonly TemporaryFolder folder = new();
    private readonly List<string> warnings = [];

    public void Dispose() => folder.Dispose();

    [Fact]
    public void In_the_file_of_multidc_run() => Walk(
        [
            .. OfSilo, .. PathsOf("Silo", typeof(SiloOptions)), .. PathsOf("Web", typeof(WebOptions)),
            .. PathsOf("ConsulApi", typeof(ConsulApiOptions)), .. PathsOf("Dns", typeof(DnsOptions)),
        ],
        file =>
        {
            var values = RunConfiguration.Read(folder.Path, file, []).Values;
            var (multiDc, silo) = SiloConfiguration.Read(values);
            var web = WebFace.ReadOptions(values, multiDc);
            var consul = ConsulSettings.Read(values, multiDc)?.Options;
            var dns = DnsOptions.Read(values, multiDc);
            warnings.AddRange(IdleSettings.FindDoubtful(values, silo, web, consul, dns).Select(static setting => setting.Warning));
            return new object?[] { silo, web, consul, dns, ReadAsSilo(values) };
        });

    [Fact]
    public void In_the_silo_of_an_application() =>
        Walk(OfSilo.UnionBy(OfClient, static setting => setting.Path), file => ReadAsSilo(Load(file)));

    [Fact]
    public void In_a_client() => Walk(OfClient, file =>
    {
        MultiDcClientOptions? read = null;
        var log = new TestLog();
        using var services = new ServiceCollection().AddLogging(logging => log.AddTo(logging, "client"))
            .AddMultiDcClient(Load(file), options => read = options).BuildServiceProvider();
        Assert.True(services.GetRequiredService<IHostedService>().StartAsync(default).IsCompletedSuccessfully);
        warnings.AddRange(log.Lines);
        return read;
    });

    [Fact]
    public void In_the_file_of_a_command() => Walk(
        [
            .. PathsOf("MultiDc", typeof(MultiDc.Routing.MultiDcTopologyOptions)),
            new("Silo:Address", typeof(string)), new("Silo:GatewayPort", typeof(int), 30000),
        ],
        ReadAsCommand);

    [Fact]
    [Trait("Tier", "quick")]
    public async Task A_silo_starts_with_null_settings_and_warns_of_them()
    {
        var file = folder.File("nulls.json", """{"MultiDc":{"FoundingDelay":null},"Silo":{"MissedProbes":null}}""");
        var settings = RunningSilo.Settings(FreePorts.Find(), Path.Combine(folder.Path, "data"));

        await using var silo = await RunningSilo.StartAsync(folder.Path, [.. settings, "--config", file]);

        Assert.Contains("multidc: Silo:MissedProbes is empty, so 3 is used", silo.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_silo_logs_the_default_or_the_value_that_code_has_set()
    {
        var log = new TestLog();
        var ports = FreePorts.Find();
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddJsonFile(folder.File("nulls.json", """{"MultiDc":{"FoundingDelay":null,"Weight":null}}"""));
        log.AddTo(builder.Logging, "silo");
        builder.UseOrleans(silo => silo.UseLocalhostClustering(ports.Silo, ports.Gateway).UseMultiDc(static options => options.Weight = 4));
        using var host = builder.Build();

        ActivatorUtilities.CreateInstance<SiloValidator>(host.Services).ValidateConfiguration();

        var logged = string.Join('\n', log.Lines);
        Assert.Contains("Warning: The setting MultiDc:FoundingDelay is empty, so 00:00:03 is used", logged, StringComparison.Ordinal);
        Assert.Contains("Warning: The setting MultiDc:Weight is empty, so 4 is used", logged, StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_string_does_not_turn_access_control_off()
    {
        var file = folder.File("mode.json", """{"MultiDc":{"Access":{"Mode":""}}}""");
        var refusal = Assert.Throws<OptionsValidationException>(() => ReadAsSilo(Load(file)));
        Assert.Contains("MultiDc:Access:Mode", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_number_does_not_expose_other_values_that_a_chained_configuration_hides()
    {
        var file = folder.File("chained.json", """{"MultiDc":{"DefaultTimeout":null,"ClusterId":null}}""");
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(Valid).AddConfiguration(Load(file)).Build();
        Assert.Equal("multidc", MultiDcClientOptions.Read(configuration).ClusterId);
    }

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

    private SiloSettings ReadAsSilo(IConfiguration configuration)
    {
        var settings = SiloSettings.Read(configuration, static _ => { });
        warnings.AddRange(settings.DoubtfulSettings.Select(static setting => setting.Warning));
        return settings;
    }

    private object? ReadAsCommand(string file)
    {
        var command = new CommandRun(new());
        var (exitCode, _, error) = Task.Run(() => command.RunAsync("put", "k", "v", "--config", file)).GetAwaiter().GetResult();
        warnings.Add(error);
        return exitCode == 0 ? command.Topology
            : exitCode == 78 ? throw new OptionsValidationException("", typeof(object), [error])
            : throw new InvalidOperationException(error);
    }

    private static List<Setting> PathsOf(string path, Type type, object? value = null)
    {
        List<Setting> settings = [new(path, type, value)];
        if (type.IsGenericType && type.IsAssignableTo(typeof(IEnumerable)))
        {
            settings.AddRange(PathsOf($"{path}:0", type.GenericTypeArguments[0]));
        }
        else if (type.IsClass && type != typeof(string))
        {
            var defaults = value ?? Activator.CreateInstance(type);
            settings.AddRange(type.GetProperties().Where(static one => one.CanWrite)
                .SelectMany(one => PathsOf($"{path}:{one.Name}", one.PropertyType, one.GetValue(defaults))));
        }

        return settings;
    }

    private void Walk(IEnumerable<Setting> all, Func<string, object?> read)
    {
        var usual = Try(Valid);
        Assert.DoesNotMatch("^(refused|crashed)", usual);
        var wrong = new List<string>();
        foreach (var (path, type, value) in all.Where(static setting => setting.Path != "MultiDc"))
        {
            var others = Valid.Where(one => !$"{one.Key}:".StartsWith($"{path}:", StringComparison.Ordinal)).ToDictionary();
            var absent = others.Count == Valid.Count ? usual : Try(others);
            var name = path.Split(':').Last(static part => part != "0").TrimEnd('s');
            foreach (var empty in new[] { "", null })
            {
                var outcome = Try(new(others) { [path] = empty });
                if (type.IsValueType && Nullable.GetUnderlyingType(type) is null && (empty is null || !type.IsEnum))
                {
                    var warning = FormattableString.Invariant($"{path} is empty, so {value} is used");
                    if (outcome != usual || warnings.Count(line => line.Contains(warning, StringComparison.Ordinal)) != 1)
                    {
                        wrong.Add($"expected '{warning}', got '{string.Join(' ', warnings)}' and {outcome}");
                    }
                }
                else if (!Regex.IsMatch(outcome, $"(?is)^refused.*{name}") && (outcome != absent || outcome.StartsWith("crashed")))
                {
                    var differing = string.Join(',', outcome.Split(',').Except(absent.Split(',')));
                    wrong.Add($"{path} = {JsonSerializer.Serialize(empty)}: {differing}");
                }
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));

        string Try(Dictionary<string, string?> settings)
        {
            warnings.Clear();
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

    private sealed record Setting(string Path, Type Type, object? Default = null);
}
