using System.Text;
using CsCheck;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using MultiDc.OrleansProviders.SecondClusters;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansProviders.Tests.SharedState;
using Orleans.CodeGeneration;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Serialization;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

[GlobalGrain, StatelessWorker]
public sealed class GlobalWorkerGrain : Grain, IGrainWithGuidKey;

[ImplicitStreamSubscription("unused")]
public sealed class SubscriberGrain : Grain, IGrainWithGuidKey;

/// <summary>What needs no running silo: refusals at the start, defaults, bounds and formats.</summary>
[Trait("Tier", "quick")]
public sealed class RuleTests : ProviderTests
{
    private static readonly SiloRecord Record = new("7", "eu", "10.0.0.1:11111@5", "10.0.0.1:11112", "AB12");

    [Fact]
    public void What_cannot_work_is_refused_with_class_and_remedy()
    {
        var problems = ProblemsOf(allowUnfenced: false);
        Assert.Matches(@"GlobalWorkerGrain is a stateless worker.*Remove \[GlobalGrain\]", problems);
        Assert.Matches(@"SubscriberGrain is global, and has an implicit subscription.*\[ClusterGrain\]", problems);
        Assert.Contains("PurseGrain has transactional state, but is not global", problems);
        Assert.Contains("MergingDiaryGrain is global, but storage 'merging' cannot fence", problems);
        Assert.Contains("TallyGrain is global, but its reminders are not in MultiDc", problems);
        Assert.Contains("LeaseTime is 00:00:00", problems);
        Assert.DoesNotMatch("MergingDiaryGrain|TallyGrain", ProblemsOf(allowUnfenced: true));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Durable_jobs_are_refused_for_a_global_class_even_with_unfenced_state(bool isGlobal)
    {
        var type = ShopGrains.Define("Shop", "job", contract: "Orleans.DurableJobs.IDurableJobHandler");
        var services = Silo(
            silo => silo.Deploy(type).UseMultiDcGlobalGrains(options =>
            {
                options.AllowUnfencedState = true;
                options.ClusterGrains.UnionWith(isGlobal ? [] : [type]);
            }),
            "MultiDc:Application=shop");

        var problems = services.GetRequiredService<GlobalGrainRules>().FindProblems();

        Assert.Equal(isGlobal, problems.Any(static one => one.Contains("jobGrain is global, and uses Orleans' durable jobs")));
    }

    [Fact]
    public void The_call_alone_makes_all_classes_global_but_marked_ones()
    {
        var services = Silo(static silo => silo.UseMultiDcGlobalGrains(), "MultiDc:Application=shop");

        var classes = services.GetRequiredService<GlobalGrainRules>().DescribeClasses();

        Assert.Contains("cart", classes.Global);
        Assert.Contains("near", classes.Cluster);
    }

    [Fact]
    public void A_transactional_class_need_not_be_global_if_only_streams_are()
    {
        var services = Silo(
            static silo => silo.AddMultiDcGrainStorageAsDefault().AddLeaseAndRelay()
                .Configure<MultiDcGlobalGrainOptions>(static options =>
                {
                    options.StreamProviders.Add("events");
                    options.IsOnlyForStreams = true;
                })
                .Services.AddSingleton<IGrainTypeProvider, StreamStandIn>(),
            "MultiDc:Application=shop");

        var classes = services.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest.Grains;
        Assert.Equal(StreamGrains.Type, Assert.Single(classes, static one => GlobalTypes.IsGlobal(one.Value)).Key);
        Assert.Contains(GrainType.Create("purse"), classes.Keys);
        Assert.All(
            services.GetServices<IConfigurationValidator>().Where(static one => one.GetType().Assembly == typeof(GlobalTypes).Assembly),
            static one => one.ValidateConfiguration());
    }

    [Fact]
    public void The_default_storage_gives_the_place_and_prepared_grains_ask_soon()
    {
        var services = Silo(static silo => silo.UseMultiDcGlobalGrains()
            .AddMultiDcGrainStorageAsDefault(static options => (options.Application, options.Keyspace) = ("shop", "state")));
        var place = services.GetRequiredService<OwnershipOptions>();
        var ping = services.GetRequiredService<IOptions<TransactionalStateOptions>>().Value.RemoteTransactionPingFrequency;
        Assert.Equal(("shop", "state", TimeSpan.FromSeconds(2)), (place.Application, place.Keyspace, ping));
    }

    [Fact]
    public void Prepared_grains_do_not_ask_soon_if_their_state_may_be_unfenced()
    {
        var services = Silo(static silo => silo.UseMultiDcGlobalGrains(static options => options.AllowUnfencedState = true));
        var ping = services.GetRequiredService<IOptions<TransactionalStateOptions>>().Value.RemoteTransactionPingFrequency;
        Assert.Equal(new TransactionalStateOptions().RemoteTransactionPingFrequency, ping);
    }

    [Fact]
    public void Hints_that_nobody_uses_make_room()
    {
        var (hints, unused) = (new OwnerHints(), GrainId.Create("cart", "unused"));
        hints.Add(Given.Ada, new(Record, false));
        hints.Add(unused, new(Record, false));
        for (var i = 0; i < 2 * OwnerHints.MaxOfGeneration; i++)
        {
            hints.Add(GrainId.Create("cart", "other"), hints.Find(Given.Ada)!.Value);
        }

        Assert.Null(hints.Find(unused));
    }

    [Fact]
    public void A_header_is_read_as_written_or_refused() => Gen.Frequency((3, Gen.Byte[0, 0]), (1, Gen.Byte[0, 9]), (1, Gen.Byte))
        .Array[Frame.HeaderBytes].Where(static header => header[16] is 0 or > 7 && header[15] < 8).Sample(
            static header =>
            {
                var again = new byte[Frame.HeaderBytes];
                var failure = Xunit.Record.Exception(
                    () => (Frame.ReadHeader(header, out var length) with { Body = new byte[length] }).WriteHeader(again));
                return header[0] > 8 || header[12] > 127 || header[16] > 0 ? failure is InvalidDataException : again.SequenceEqual(header);
            },
            iter: 500);

    /// <summary>MULTIDC_REWRITE=1 writes the file. If it changes, a format has changed.</summary>
    [Fact]
    [Trait("Check", "true")]
    public void Records_and_frames_are_those_of_the_golden_file()
    {
        var (keys, header) = (new ApplicationKeys("shop"), new byte[Frame.HeaderBytes]);
        var serializer = Silo(static _ => { }).GetRequiredService<Serializer>();
        var call = new RelayedCall
        {
            Target = Given.Ada, Interface = new("cart"), Options = InvokeMethodOptions.ReadOnly,
            Request = new Envelope { Timeout = TimeSpan.FromSeconds(20), Caller = GrainId.Create("user", "eve") },
            Context = [new("user", "ada")], Version = 2, Successor = "us", Cluster = "eu", Sender = "7", Step = CacheStep.Renew, Epoch = 3,
            Caller = GrainId.Create("user", "bob"), WaitsForAcknowledgement = true, CancelsOnTimeout = true,
        };
        new Frame(FrameKind.CallByClaim, 5, 30_000, [1, 2]).WriteHeader(header);
        string[] lines =
        [
            $"{ApplicationRecords.AllSilos(keys)}7 {ApplicationView.HolderOf(Record)}",
            Line(keys.SiloStatus("7"), new SiloReport(12, 3, "no")),
            Line(keys.GlobalSettings, new GlobalSettings(["cart"], [], ["us"], null)),
            Line(keys.Owner(Given.Ada), new Claim("7", Guid.Empty)),
            $"relay {Frame.Version} {string.Join(' ', Enum.GetValues<FrameKind>()[..7])} {Convert.ToHexString(header)}",
            Convert.ToHexString(serializer.SerializeToArray(new ClientRequest { Call = call, Timeout = TimeSpan.FromSeconds(30) })),
            Line(keys.Owner(Given.Ada), Claim.ReservedFor("us")),
            Line(keys.SiloStatus("7"), new SiloReport(12, 3, null)
            {
                Classes = new(["cart"], ["near"], ["cart"], new Dictionary<string, ushort> { ["Shop.ICart"] = 2 }),
                Warnings = ["text"],
                Switch = new(13, 2, 1),
            }),
            Line(keys.SiloStatus("7"), new SiloReport(12, 3, null)
            {
                Classes = new([], [], [], new Dictionary<string, ushort>()) { Streams = ["events"] },
            }),
            Line(keys.SiloStatus("7"), new SiloReport(12, 0, null) { Links = new(["8"], ["9"], "eu") }),
            string.Join(' ', Enum.GetValues<FrameKind>()[7..].Select(static kind => $"{kind}={kind:D}")),
            Convert.ToHexString(new ForwardedCall(FrameKind.CallByClaim, "7", [1, 2]).ToBytes()),
            Line(keys.SiloStatus("7"), new SiloReport(12, 3, null) { Place = new("eu", "east") }),
            Line(keys.Owner(Given.Ada), Claim.ReservedFor("us") with { FollowsCallers = true }),
            string.Join(' ', Enum.GetValues<CacheStep>().Select(static step => $"{step}={step:D}")),
            Convert.ToHexString(serializer.SerializeToArray<object>(
                new CacheGrant(3, TimeSpan.FromSeconds(2), [1, 2], IsShared: true, TouchPeriod: TimeSpan.FromSeconds(90)))),
            $"{OriginalCaller.Key} {Convert.ToHexString(serializer.SerializeToArray(OriginalCaller.ClaimOf(Given.Ada, Given.Ada)))}",
            Line(keys.GlobalSettings, GlobalSettings.Default with { Off = GlobalSettings.ListOff(["cart"], ["stock"]) }),
            Line(keys.RunningSilo(Guid.Empty), new RunningSilo("eu", Record.Address, "web-1", ["cart"], ["near"], IsAdmitted: true)),
            Line($"{keys.AllHolds}9", new RestoreHold(["{cart/ada}", "{order/"], Discards: true)),
            Line($"{keys.DiscardedBy("9")}0", (string[])["{cart/ada}"]),
            Line(keys.SiloStatus("7"), new SiloReport(12, 0, null)
            {
                Classes = new([], [], [], new Dictionary<string, ushort>())
                {
                    Keyspaces = new Dictionary<string, string[]> { ["shop"] = ["near"] },
                },
                Holds = ["9"],
            }),
        ];
        var file = Repository.PathOf("tests/MultiDc.OrleansProviders.Tests/Formats/global-grains-1-extended.txt");
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllLines(file, lines);
        }

        Assert.Equal(File.ReadAllLines(file), lines);

        // Release 0.4.0 stored the same without the optional fields.
        var earlier = File.ReadAllLines(file.Replace("-extended.txt", ".txt"));
        Assert.Equal(earlier[..5], lines[..5]);

        static string Line<T>(string key, T value) => $"{key} {Encoding.UTF8.GetString(StoredValue.OfJson(value))}";
    }

    [Fact]
    [Trait("Check", "true")]
    public void A_call_of_the_previous_release_names_no_caller_and_its_grant_is_not_shared()
    {
        var serializer = Silo(static _ => { }).GetRequiredService<Serializer>();
        var lines = File.ReadAllLines(Repository.PathOf("tests/MultiDc.OrleansProviders.Tests/Formats/relay-0.6.0.txt"));

        var call = serializer.Deserialize<ClientRequest>(Convert.FromHexString(lines[0]))!.Call;
        var grant = Assert.IsType<CacheGrant>(serializer.Deserialize<object>(Convert.FromHexString(lines[1])));

        Assert.Equal((Given.Ada, 3, null), (call.Target, call.Epoch, call.Caller));
        Assert.False(call.WaitsForAcknowledgement || call.CancelsOnTimeout);
        Assert.Equal((3, false, TimeSpan.Zero), (grant.Epoch, grant.IsShared, grant.TouchPeriod));
    }

    [Theory]
    [InlineData("multidc.global", true)]
    [InlineData("multidc.global.2", true)]
    [InlineData("other", false)]
    public void Both_marks_of_the_previous_release_make_a_class_global(string property, bool isGlobal)
    {
        var properties = System.Collections.Immutable.ImmutableDictionary.Create<string, string>(StringComparer.Ordinal).Add(property, "1");
        Assert.Equal(isGlobal, OrleansProviders.GlobalGrains.GlobalTypes.IsGlobal(new(properties)));
    }

    private string ProblemsOf(bool allowUnfenced)
    {
        var services = Silo(
            silo => silo.AddMultiDcGrainStorageAsDefault().AddMultiDcGrainStorage("merging", static options => options.Keyspace = "other")
                .UseInMemoryReminderService().AddLogStorageBasedLogConsistencyProvider().UseMultiDcGlobalGrains(options =>
                {
                    (options.AllowUnfencedState, options.LeaseTime) = (allowUnfenced, TimeSpan.Zero);
                    options.ClusterGrains.Add(typeof(PurseGrain));
                }),
            "MultiDc:Application=shop");
        return Assert.Throws<OrleansConfigurationException>(
            () => services.GetServices<IConfigurationValidator>().ToList().ForEach(static one => one.ValidateConfiguration())).Message;
    }

    /// <summary>Gives one class the grain type of streams, because this project does not reference their package.</summary>
    private sealed class StreamStandIn : IGrainTypeProvider
    {
        public bool TryGetGrainType(Type type, out GrainType grainType)
        {
            grainType = StreamGrains.Type;
            return type == typeof(SubscriberGrain);
        }
    }
}
