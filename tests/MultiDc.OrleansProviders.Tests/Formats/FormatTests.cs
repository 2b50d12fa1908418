using System.Text;
using CsCheck;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansProviders.Tests.Clustering;
using MultiDc.OrleansProviders.Tests.Reminders;
using Orleans.GrainDirectory;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Formats;

[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class FormatTests : ProviderTests
{
    private static readonly string GoldenFile = Repository.PathOf("tests/MultiDc.OrleansProviders.Tests/Formats/version-1.txt");
    private static readonly GrainId Odd = GrainId.Create("cart", "{a/b}%\n ж");
    private static readonly GrainId Lengthy = GrainId.Create("cart", new string('x', 5000));

    private static readonly GrainAddress Activation = new()
    {
        GrainId = Odd,
        SiloAddress = Address(1),
        ActivationId = new(new Guid("00112233-4455-6677-8899-aabbccddeeff")),
        MembershipVersion = new(51),
    };

    private readonly IServiceProvider services;

    public FormatTests() => services = Silo(
        static silo => silo.UseMultiDcClustering().UseMultiDcReminderService().UseMultiDcGrainDirectoryAsDefault()
            .AddMultiDcGrainStorageAsDefault(static o => (o.GrainStorageSerializer, o.CopyFrom) = (new PlainJson(), "former"))
            .AddMultiDcGrainStorage("former", static options => options.Application = "former"),
        "MultiDc:Application=shop", "Orleans:ClusterId=eu");

    private IMembershipTable Members => services.GetRequiredService<IMembershipTable>();

    private IReminderTable Rows => services.GetRequiredService<IReminderTable>();

    private IGrainDirectory Activations => services.GetRequiredKeyedService<IGrainDirectory>("default");

    /// <summary>MULTIDC_REWRITE=1 writes the file. If it changes, the format has changed.</summary>
    [Fact]
    public async Task Keys_and_values_are_those_of_the_golden_file()
    {
        await services.Storage().SetAsync(Odd, "tea");
        await services.Storage().SetAsync(Lengthy, "milk");
        await services.Storage().ClearStateAsync("state", Ada, new GrainState<Basket>());
        await Rows.UpsertRow(ReminderTableTests.Row(Ada));
        await Rows.UpsertRow(ReminderTableTests.Row(Odd, "a/b"));
        await Silo(silo => silo.ConfigureServices(all => all.AddSingleton(Rows)).UseMultiDcReminderService(), "MultiDc:Application=shop")
            .CopyRemindersToMultiDcAsync();
        Assert.True(await ClaimFirstTickAsync());
        await Members.InitializeMembershipTableAsync(true);
        await Members.InsertRowAsync(ClusteringTests.Row(1), (await Members.ReadAllAsync()).Version.Next());
        await Members.UpdateIAmAliveAsync(new() { SiloAddress = Address(1), IAmAliveTime = Noon });
        await Activations.Register(Activation);

        var lines = await Keyspace.ScanAsync("").Select(static entry => $"{entry.KeyText()}\t{entry.ValueText()}").ToArrayAsync();
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            await File.WriteAllLinesAsync(GoldenFile, lines);
        }

        Assert.Equal(await File.ReadAllLinesAsync(GoldenFile), lines);
    }

    [Fact]
    public async Task The_golden_file_is_read()
    {
        foreach (var line in await File.ReadAllLinesAsync(GoldenFile))
        {
            await Keyspace.PutAsync(line.Split('\t')[0], line.Split('\t')[1]);
        }

        await services.Storage("former").SetAsync(Ada, "cleared");
        var storage = services.Storage();
        Assert.Equal(("tea", "milk", null), (await storage.ItemAsync(Odd), await storage.ItemAsync(Lengthy), await storage.ItemAsync(Ada)));
        var reminder = Assert.Single((await Rows.ReadRows(Odd)).Reminders);
        Assert.Equal((Odd, "a/b", Noon), (reminder.GrainId, reminder.ReminderName, reminder.StartAt));
        Assert.False(await ClaimFirstTickAsync());
        var member = (await Members.ReadAllAsync()).Members.Single().Item1;
        Assert.Equal((Address(1), SiloStatus.Active, Noon), (member.SiloAddress, member.Status, member.IAmAliveTime));
        Assert.Equal(Activation, await Activations.Lookup(Odd));
    }

    [Theory]
    [InlineData("2:{}")]
    [InlineData("")]
    [InlineData("1:null")]
    [InlineData("1:{}")]
    [InlineData("1:{\"version\":1,\"members\":null}")]
    public async Task A_value_of_another_format_is_refused_with_its_key(string value)
    {
        await Keyspace.PutAsync("shop/clusters/{eu}/table", value);
        var exception = await Assert.ThrowsAsync<OrleansException>(() => Members.ReadAllAsync());
        Assert.Matches("'shop/clusters/{eu}/table'.*upgrade this silo", exception.Message);

        await Keyspace.PutAsync("shop/state/{cart/ada}/state", "2:{}");
        await Assert.ThrowsAsync<OrleansException>(() => services.Storage().ReadAsync(Ada));
    }

    [Fact]
    public void Different_grains_and_names_have_different_keys_that_fit_and_share_their_shard()
    {
        string[] pieces = ["a", "/", "%", "%2F", "%%", "{", "}", "\0", "🎈", new('/', 199), new('ж', 124)];
        var text = Gen.Int[0, pieces.Length - 1].Select(at => pieces[at]).Array[1, 3].Select(static parts => string.Concat(parts));
        var state = Gen.Select(text, text, text, static (type, key, name) => (Grain: GrainId.Create(type, key), Name: name));
        var keys = new ApplicationKeys(new string('a', Names.MaxLength));
        state.Array[200].Sample(
            states =>
            {
                Assert.Equal(states.Distinct().Count(), states.Select(one => keys.State(one.Grain, one.Name)).Distinct().Count());
                foreach (var (grain, name) in states)
                {
                    string[] together =
                    [
                        keys.State(grain, name), keys.CopyMark(grain, name), keys.Reminder(grain, name), keys.LastTick(grain, name),
                        keys.ReminderCopyMark(grain, name),
                    ];
                    Assert.Single(together.Select(static key => key[key.IndexOf('{')..key.IndexOf('}')]).Distinct());
                    Assert.All([.. together, keys.Activation(name, grain)], static key => Assert.InRange(BytesOf(key), 1, 1024));
                }
            },
            iter: 20);
    }

    private static int BytesOf(string key) => Encoding.UTF8.GetByteCount(key);

    private Task<bool> ClaimFirstTickAsync() => new TickClaims(
            new(services, new MultiDcReminderTableOptions()), TimeSpan.Zero, "eu", static _ => true, TimeProvider.System,
            services.GetRequiredService<ProviderMetrics>(), Log.Logger)
        .TryClaimAsync(Ada, "remind", new(Noon, TimeSpan.FromMinutes(5), Noon), Address(1), CancellationToken.None);
}
