using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using Orleans.GrainDirectory;
using Orleans.Storage;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Hosting;

[Trait("Tier", "quick")]
public sealed class OptionsTests : ProviderTests
{
    private const string Section = "Orleans:GrainStorage:Default:";
    private const string Stored = $"{Section}ProviderType=MultiDc";
    private const string Named = "MultiDc:Application=shop";

    [Theory]
    [InlineData("Application is 'my shop'. Use 1 to 63", $"{Section}Application=my shop")]
    [InlineData("Application is 'a/b'", "MultiDc:Application=a/b")]
    [InlineData("Keyspace is 'Carts'", $"{Section}Keyspace=Carts")]
    [InlineData("not the system's own", $"{Section}Keyspace=multidc.ring")]
    [InlineData("no ConnectionStrings:state", $"{Section}ConnectionName=state", Named)]
    [InlineData("AddKeyedMultiDcClient", $"{Section}ServiceKey=state", Named)]
    [InlineData("not both", $"{Section}ServiceKey=state", $"{Section}ConnectionString=127.0.0.1:25999", Named)]
    [InlineData("grain storage 'Default' are not valid", $"{Section}ConnectionString=Nonsense=1", Named)]
    [InlineData("no IGrainStorageSerializer has this key", $"{Section}SerializerKey=plain")]
    [InlineData("no grain storage has this name", $"{Section}CopyFrom=sql")]
    [InlineData("leads back", $"{Section}CopyFrom=Default")]
    [InlineData(
        "leads back", $"{Section}CopyFrom=b", "Orleans:GrainStorage:b:ProviderType=MultiDc", "Orleans:GrainStorage:b:CopyFrom=Default")]
    [InlineData("TakeoverDelay '5' is ambiguous", "Orleans:Reminders:ProviderType=MultiDc", "Orleans:Reminders:TakeoverDelay=5")]
    [InlineData("InitializationTimeout is", "Orleans:Clustering:ProviderType=MultiDc", "Orleans:Clustering:InitializationTimeout=0")]
    [InlineData("directory 'a'", "Orleans:GrainDirectory:a:ProviderType=MultiDc", "Orleans:GrainDirectory:a:Keyspace=?")]
    [InlineData("Application is not set", "MultiDc:Datacenters:0:Name=dc1")]
    [InlineData("Application is not set", "ConnectionStrings:multidc=127.0.0.1:25999")]
    public void A_wrong_setting_is_named_with_its_remedy(string message, params string[] settings) => Assert.Contains(
        message,
        Assert.Throws<OrleansConfigurationException>(() => Validate(Silo(OnLoopback, [Stored, .. settings]))).Message);

    [Fact]
    public void Only_a_development_silo_needs_no_application()
    {
        static void OnNetwork(ISiloBuilder silo) => silo.ConfigureEndpoints(IPAddress.Parse("10.0.0.1"), 25998, 25999);
        Validate(Silo(OnLoopback, Stored));
        Validate(Silo(OnNetwork, Stored, Named));
        var exception = Assert.Throws<OrleansConfigurationException>(() => Validate(Silo(OnNetwork, Stored, "Orleans:ServiceId=shop")));
        Assert.Contains("the setting MultiDc:Application", exception.Message);
    }

    [Theory]
    [InlineData("clustering first", "both UseMultiDcClustering and UseMultiDc")]
    [InlineData("clustering last", "both UseMultiDcClustering and UseMultiDc")]
    [InlineData("storage", "Give this storage another name")]
    public async Task A_silo_that_would_need_itself_does_not_start(string mistake, string message)
    {
        var services = Silo(silo =>
        {
            OnLoopback(silo);
            silo.Services.AddSingleton<IReplicaStore>(static _ => new MemoryReplicaStore(NewDisk()));
            _ = mistake switch
            {
                "clustering first" => silo.UseMultiDcClustering().UseMultiDc(),
                "clustering last" => silo.UseMultiDc().UseMultiDcClustering(),
                _ => silo.UseLocalhostClustering(25998, 25999).UseMultiDc().AddMultiDcGrainStorage("multidc"),
            };
        });
        var exception = await Assert.ThrowsAsync<OrleansConfigurationException>(() => services.GetRequiredService<IHost>().StartAsync());
        Assert.Contains(message, exception.Message);
    }

    [Fact]
    public async Task A_storage_named_multidc_works_in_a_silo_that_only_connects()
    {
        var services = Silo(static silo => OnLoopback(silo.AddMultiDcGrainStorage("multidc")));
        Validate(services);
        Assert.True((await services.Storage("multidc").SetAsync(Ada, "tea")).RecordExists);
    }

    [Fact]
    public async Task A_section_chooses_client_serializer_and_application()
    {
        using var second = new InMemoryMultiDc();
        var services = Silo(
            silo => silo.Services.AddKeyedSingleton("second", second.Client).AddKeyedSingleton<IGrainStorageSerializer, PlainJson>("plain"),
            Stored, Named, $"{Section}ServiceKey=second", $"{Section}SerializerKey=plain", $"{Section}application=blog");
        await services.Storage().SetAsync(Ada, "tea");
        Assert.Equal("""1:{"Item":"tea"}""", await second.Client.Keyspace("default").GetStringAsync("blog/state/{cart/ada}/state"));
    }

    [Fact]
    public void A_misspelled_setting_is_refused_because_it_would_mean_other_data()
    {
        var services = Silo(static _ => { }, Stored, Named, $"{Section}Keyspce=carts");
        var refused = Assert.Throws<OrleansConfigurationException>(() => services.OptionsOf<MultiDcStorageOptions>("Default"));
        Assert.StartsWith($"{Section}Keyspce is not a setting", refused.Message);
    }

    [Fact]
    public void An_empty_setting_that_its_source_hides_keeps_its_default()
    {
        var inner = new ConfigurationBuilder().AddInMemoryCollection([new("Reminders:ClaimTicks", "")]).Build();
        var section = new ConfigurationBuilder().AddConfiguration(inner).Build().GetSection("Reminders");
        var services = Silo(silo => new ReminderBuilder().Configure(silo, null, section));
        Assert.True(services.GetRequiredService<IOptions<MultiDcReminderTableOptions>>().Value.ClaimTicks);
    }

    [Fact]
    public void A_storage_takes_the_serializer_with_its_name_and_is_the_default_if_it_says_so()
    {
        var services = Silo(static silo => silo.Services.AddMultiDcGrainStorageAsDefault()
            .AddMultiDcGrainStorage("plain", static options => options.Configure(static plain => plain.Keyspace = "carts"))
            .AddKeyedSingleton<IGrainStorageSerializer, PlainJson>("plain"));
        Assert.IsType<PlainJson>(services.OptionsOf<MultiDcStorageOptions>("plain").GrainStorageSerializer);
        Assert.IsType<JsonGrainStorageSerializer>(services.OptionsOf<MultiDcStorageOptions>("Default").GrainStorageSerializer);
        Assert.Same(services.Storage(), services.GetRequiredService<IGrainStorage>());
        Assert.NotNull(Silo(static silo => silo.UseMultiDcGrainDirectoryAsDefault()).GetKeyedService<IGrainDirectory>("default"));
    }

    [Fact]
    public void Reminders_are_read_every_30_s_unless_the_application_says_otherwise()
    {
        double Seconds(Action<ISiloBuilder> configure) =>
            Silo(configure).GetRequiredService<IOptions<ReminderOptions>>().Value.RefreshReminderListPeriod.TotalSeconds;
        Assert.Equal(30, Seconds(static silo => silo.UseMultiDcReminderService()));
        Assert.Equal(300, Seconds(static silo => silo.UseMultiDcReminderService(static options => options.ClaimTicks = false)));
        Assert.Equal(120, Seconds(static silo => silo
            .Configure<ReminderOptions>(static options => options.RefreshReminderListPeriod = TimeSpan.FromMinutes(2))
            .UseMultiDcReminderService()));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    public void Every_empty_time_or_switch_keeps_its_default_with_a_warning(string? empty)
    {
        string[] settings =
        [
            .. Check<MultiDcStorageOptions>("GrainStorage:a", "a"), .. Check<MultiDcGrainDirectoryOptions>("GrainDirectory:a", "a"),
            .. Check<MultiDcReminderTableOptions>("Reminders", ""), .. Check<MultiDcClusteringOptions>("Clustering", ""),
        ];
        Assert.Contains("ClaimTicks", settings);

        IEnumerable<string> Check<T>(string section, string name)
            where T : MultiDcProviderOptions, new()
        {
            foreach (var property in typeof(T).GetProperties().Where(static one => one.PropertyType.IsValueType))
            {
                var path = $"Orleans:{section}:{property.Name}";
                var log = new TestLog();
                var services = Silo(
                    silo => OnLoopback(silo.ConfigureLogging(logging => log.AddTo(logging, "silo"))),
                    $"Orleans:{section}:ProviderType=MultiDc");
                services.GetRequiredService<IConfiguration>()[path] = empty;
                Validate(services);

                var usual = property.GetValue(new T());
                Assert.Equal(usual, property.GetValue(services.OptionsOf<T>(name)));
                Assert.Contains($"Warning: The provider setting {path} is empty, so {usual} is used", string.Join('\n', log.Lines));
                yield return property.Name;
            }
        }
    }

    private static void OnLoopback(ISiloBuilder silo) => silo.ConfigureEndpoints(IPAddress.Loopback, 25998, 25999);

    private static void Validate(IServiceProvider services) => services.GetServices<IConfigurationValidator>().OfType<ProviderValidator>()
        .ToList().ForEach(static validator => validator.ValidateConfiguration());
}
