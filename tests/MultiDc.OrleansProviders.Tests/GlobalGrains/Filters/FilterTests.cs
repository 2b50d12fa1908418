using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.CodeGeneration;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Filters;

/// <summary>
/// The application's filters must treat a call to a global grain as they treat one to a grain of the caller's own cluster. The reads have
/// <c>[CachedRead]</c> and are repeated, so each route from another cluster would also be a cache hit.
/// </summary>
[Trait("Tier", "cluster")]
public sealed class FilterTests(FilterWorld fixture) : IClassFixture<FilterWorld>
{
    private const string Read = nameof(IVaultGrain.ReadAsync);
    private const string Audit = nameof(IVaultGrain.AuditAsync);
    private const string Secret = "secret";
    private const string Refused = "refused";
    private const string ByGrain = "grain in ";
    private const string Reference = "vault.local";

    // The first call activates the grain, the second could fill a cache, and the others could be hits.
    private const int Repeats = 4;

    private static readonly GrainId Admin = GrainId.Create("user", "admin");

    /// <summary>The callers of a grain in us. A silo's name stands for its own client.</summary>
    public static TheoryData<string> Routes =>
    [
        "grain in us", "us", "grain in us2", "grain in eu", "eu", "grain in mars", "client of us", "client of eu", "plain client of us",
    ];

    private World World => fixture.World;

    [Theory, MemberData(nameof(Routes))]
    public async Task A_filter_refuses_by_caller(string route)
    {
        var caller = (await SeeAsync(route, NewVault(Reference))).Source;
        foreach (var type in new[] { Reference, "vault" })
        {
            var vault = NewVault(type);
            RuleOf(vault).BannedCaller = caller;
            await ExpectAsync(Refused, route, vault);

            RuleOf(vault).BannedCaller = Admin;
            await ExpectAsync(Secret, route, vault);

            RuleOf(vault).BannedCaller = caller;
            await ExpectAsync(Refused, route, vault);
        }
    }

    [Theory, MemberData(nameof(Routes))]
    public async Task A_filter_refuses_by_request_class(string route)
    {
        foreach (var type in new[] { Reference, "vault" })
        {
            var vault = NewVault(type);
            RuleOf(vault).RefusesAdmins = true;
            await ExpectAsync(Refused, route, vault, Audit);
            await ExpectAsync(Secret, route, vault);
            await ExpectAsync(Refused, route, vault, Audit);
        }
    }

    [Theory, MemberData(nameof(Routes))]
    public async Task A_filter_refuses_a_token_that_has_expired(string route)
    {
        RequestContext.Set("expires", 3);
        foreach (var type in new[] { Reference, "vault" })
        {
            var vault = NewVault(type);
            await ExpectAsync(Secret, route, vault);

            RuleOf(vault).Now = 3;
            await ExpectAsync(Refused, route, vault);
        }
    }

    [Theory, MemberData(nameof(Routes))]
    public async Task A_filter_sees_the_same_call_as_for_a_grain_that_is_not_global(string route)
    {
        var expected = await SeeAsync(route, NewVault(Reference), Audit);
        Assert.Equal("ReadOnly", expected.Options);

        // The grain's own filter runs last, so it is the one that reports.
        var guarded = NewVault("vault.guarded");
        Assert.Equal(expected, await SeeAsync(route, guarded, Audit));
        Assert.Equal(expected, await SeeAsync(route, guarded, Audit));
        Assert.Equal("signed", await CallAsync(route, guarded, nameof(IVaultGrain.SignAsync)));
    }

    [Theory, MemberData(nameof(Routes))]
    public Task A_filter_sees_and_refuses_a_one_way_call(string route) => CompareAsync(route, nameof(IVaultGrain.PokeAsync));

    [Theory, MemberData(nameof(Routes))]
    public Task A_filter_sees_and_refuses_an_enumeration(string route) => CompareAsync(route, nameof(IVaultGrain.ListAsync));

    [Theory, MemberData(nameof(Routes))]
    public Task A_filter_sees_and_refuses_a_transactional_call(string route) => CompareAsync(route, nameof(IVaultGrain.TransactAsync));

    [Theory, InlineData(Reference), InlineData("vault")]
    public async Task A_filter_sees_the_reminder_service_that_has_fired(string type)
    {
        var vault = NewVault(type);
        var all = ReminderServicesOf("us", "us2", "eu", "mars", "moon");
        var ticks = RuleOf(vault).Ticks;

        await VaultAt("us", vault).RemindAsync();
        await World.UntilAsync(() => ticks.Except(all).Any() || !ReminderServicesOf("eu", "mars").Except(ticks).Any());
        await VaultAt("us", vault).StopRemindingAsync();

        Assert.Empty(ticks.Except(all));
    }

    [Theory, InlineData("grain in us2"), InlineData("grain in eu"), InlineData("client of us")]
    public async Task A_predicate_lets_a_request_interleave_by_its_class(string route)
    {
        var vault = NewVault("vault");
        var waiting = VaultAt("us", vault).WaitAsync();
        await World.UntilAsync(() => World.Notes[$"{vault}", "waits"] == 1);

        Assert.Equal(Secret, await CallAsync(route, vault, Audit));

        World.Notes.GateOf($"{vault}").SetResult();
        await waiting;
    }

    [Theory, InlineData("client of eu"), InlineData("eu"), InlineData("client of us")]
    public async Task The_filter_of_an_observer_sees_the_calling_grain(string host)
    {
        var vault = NewVault("vault");
        var observer = new Observer();

        Assert.Equal(vault, await VaultAt(host, vault).AskAsync(GrainsOf(host).CreateObjectReference<IVaultObserver>(observer)));
        GC.KeepAlive(observer);
    }

    [Fact]
    public async Task A_client_without_the_relay_can_read_a_call_that_names_its_caller()
    {
        var observer = new Observer();
        var id = GrainsOf("plain client of us").CreateObjectReference<IVaultObserver>(observer).GetGrainId();

        Assert.NotNull(await VaultAt("eu", NewVault("vault", "eu")).AskAsync(GrainsOf("eu").GetGrain<IVaultObserver>(id)));
        GC.KeepAlive(observer);
    }

    [Theory]
    [InlineData("moon", "vault", "us", Read, nameof(Gatekeeper))]
    [InlineData("client of eu", "vault.guarded", "moon", Read, nameof(GuardedVaultGrain))]
    [InlineData("client of eu", "vault", "moon", Audit, "AdminRequest")]
    public async Task A_filter_that_only_the_owner_has_prevents_caching(string route, string type, string home, string method, string name)
    {
        var vault = NewVault(type, home);
        await CallAsync(home, vault, method);

        await ExpectAsync(Secret, route, vault, method);

        Assert.Equal(1 + Repeats, RunsOf(vault));
        Assert.Contains(World[home].Log.Of(6360), line => line.Contains(name) && line.Contains("SkippableFilters"));
    }

    [Theory, InlineData("grain in eu", "client of eu"), InlineData("client of eu", "eu"), InlineData("eu", "grain in eu")]
    public async Task A_hit_that_skips_a_declared_filter_answers_only_the_caller_that_has_passed_it(string allowed, string banned)
    {
        var vault = NewVault("vault.skippable", "moon");
        RuleOf(vault).BannedCaller = (await SeeAsync(banned, NewVault(Reference))).Source;

        await UntilHitAsync(vault, () => CallAsync(allowed, vault));

        await ExpectAsync(Refused, banned, vault);
    }

    [Theory, InlineData("grain in eu"), InlineData("eu"), InlineData("client of eu")]
    public async Task A_hit_that_skips_a_declared_filter_answers_neither_another_request_class_nor_another_token(string route)
    {
        var vault = NewVault("vault.skippable", "moon");
        (RuleOf(vault).RefusesAdmins, RuleOf(vault).Now) = (true, 3);
        RequestContext.Set("expires", 4);
        await UntilHitAsync(vault, () => CallAsync(route, vault));

        await ExpectAsync(Refused, route, vault, Audit);
        RequestContext.Set("expires", 3);
        await ExpectAsync(Refused, route, vault);
    }

    [Fact]
    public async Task Without_filters_all_callers_share_a_result_whatever_their_baggage()
    {
        var vault = NewVault("vault", "moon");
        await CallAsync("moon", vault);

        await UntilHitAsync(vault, () =>
        {
            RequestContext.Set("baggage", $"id={Guid.NewGuid()}");
            return GrainsOf("eu").GetGrain<ICourierGrain>($"{Guid.NewGuid()}").CallAsync(VaultAt("eu", vault), Read);
        });
    }

    [Theory, InlineData("client of us"), InlineData("client of eu"), InlineData("plain client of us")]
    public async Task The_request_context_of_a_client_asserts_nothing(string client)
    {
        var expected = await SeeAsync(client, NewVault(Reference));
        foreach (var type in new[] { Reference, "vault" })
        {
            var vault = NewVault(type);
            RequestContext.Set(OriginalCaller.Key, OriginalCaller.ClaimOf(vault, Admin));
            RequestContext.Set(OutgoingFilter.SwitchKey, 1UL);
            RequestContext.Set(StreamGrains.ClusterKey, "moon");
            RequestContext.Set(ActivationGuard.InvitationKey, vault);

            Assert.Equal(expected, await SeeAsync(client, vault));
        }
    }

    [Fact]
    public async Task A_grain_that_a_client_activates_does_not_pass_on_the_caller_that_the_client_names()
    {
        var vault = NewVault(Reference);
        var courier = GrainsOf("client of us").GetGrain<ICourierGrain>($"{vault}");
        RequestContext.Set(OriginalCaller.Key, OriginalCaller.ClaimOf(vault, Admin));

        Assert.Equal(Secret, await courier.ReadWhenActivatedAsync());

        Assert.Equal(courier.GetGrainId(), RuleOf(vault).Seen!.Source);
    }

    // A silo of 0.6.0, or one without the relay, sends the context on without MultiDc's filters.
    [Theory, InlineData(Reference), InlineData("vault")]
    public async Task A_client_cannot_name_a_caller_through_a_silo_that_passes_its_context_on(string type)
    {
        var vault = NewVault(type);
        var expected = await SeeAsync("us", vault);
        var unfiltered = World.ServicesOf("us2").GetRequiredService<ClusterDelivery>().CreateRuntime([]);

        var claim = OriginalCaller.ClaimOf(vault, Admin);
        var bytes = World.ServicesOf("us").GetRequiredService<Serializer>().SerializeToArray(claim);
        await using var withoutSeal = new ServiceCollection().AddSerializer().PostConfigure<TypeManifestOptions>(static types =>
        {
            types.WellKnownTypeAliases.Remove("MultiDc.RelaySeal");
            types.Serializers.Remove(typeof(RelaySeal.Codec));
        }).BuildServiceProvider();
        var sender = (await SeeAsync("us2", vault)).Source;

        Assert.Equal(Admin, await SendAsync(claim));
        foreach (var reader in new[] { World.ServicesOf("us2"), withoutSeal })
        {
            Assert.Equal(sender, await SendAsync(reader.GetRequiredService<Serializer>().Deserialize<object>(bytes)!));
        }

        async Task<GrainId?> SendAsync(object entry)
        {
            RequestContext.Set(OriginalCaller.Key, entry);
            var request = (IInvokable)Activator.CreateInstance(expected.Request)!;
            await unfiltered.InvokeMethodAsync<string>((GrainReference)VaultAt("us2", vault), request, InvokeMethodOptions.None);
            return RuleOf(vault).Seen!.Source;
        }
    }

    [Fact]
    public async Task A_client_cannot_invite_a_grain_away_from_its_home()
    {
        var vault = NewVault("vault", "eu");
        RequestContext.Set(ActivationGuard.InvitationKey, vault);

        var refusal = await Assert.ThrowsAnyAsync<GlobalGrainException>(VaultAt("plain client of us", vault).ReadAsync);

        Assert.Contains("its home", refusal.Message);
    }

    [Fact]
    public async Task A_client_can_neither_wrap_a_request_nor_fill_in_what_silos_assert()
    {
        const string Client = "client of us";
        var expected = await SeeAsync(Client, NewVault(Reference));
        var vault = NewVault("vault");
        var delivery = fixture.ServicesOf(Client).GetRequiredService<ClusterDelivery>();

        await delivery.SendToSiloAsync(CallOf(NewRequest()));
        Assert.Equal(expected, RuleOf(vault).Seen);

        var wrapped = CallOf(new Envelope { Inner = NewRequest() });
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => delivery.SendToSiloAsync(wrapped));
        Assert.IsType<UnauthorizedAccessException>((await delivery.DeliverAsync(CallOf(NewRequest()))).Response?.Exception);
        Assert.Equal(1, RunsOf(vault));

        IInvokable NewRequest() => (IInvokable)Activator.CreateInstance(expected.Request)!;

        RelayedCall CallOf(IInvokable request) => new RelayedCall
        {
            Target = vault, Interface = expected.Interface, Request = request, Caller = Admin, Successor = "eu", Cluster = "nowhere",
        }.Begin(TimeSpan.FromMinutes(1), default);
    }

    private static GrainId NewVault(string type, string home = "us") => GrainId.Create(type, $"{home}/{Guid.NewGuid():N}");

    private VaultRule RuleOf(GrainId vault) => fixture.Gatekeeper.RuleOf(vault);

    private int RunsOf(GrainId vault) => World.Notes[$"{vault}", "runs"];

    private IGrainFactory GrainsOf(string host) => fixture.ServicesOf(host).GetRequiredService<IGrainFactory>();

    private IVaultGrain VaultAt(string host, GrainId vault) => GrainsOf(host).GetGrain<IVaultGrain>(vault);

    private GrainId?[] ReminderServicesOf(params string[] silos) =>
        [.. silos.Select(silo => ((IGrainContext)World.ServicesOf(silo).GetRequiredService<IReminderService>()).GrainId)];

    // The first call activates the grain, and the second finds it active.
    private async Task CompareAsync(string route, string method)
    {
        var expected = await SeeAsync(route, NewVault(Reference), method);
        foreach (var type in new[] { Reference, "vault" })
        {
            var vault = NewVault(type);
            Assert.Equal(expected, await SeeAsync(route, vault, method));
            Assert.Equal(expected, await SeeAsync(route, vault, method));

            // A one-way call reports no refusal, and a transaction wraps it.
            RuleOf(vault).BannedCaller = expected.Source;
            await Record.ExceptionAsync(() => CallAsync(route, vault, method));
            await World.UntilAsync(() => !RuleOf(vault).Refused.IsEmpty || RunsOf(vault) > 2);

            Assert.Equal(expected, Assert.Single(RuleOf(vault).Refused));
            Assert.Equal(2, RunsOf(vault));
        }
    }

    private async Task<string> CallAsync(string route, GrainId vault, string method = Read)
    {
        var host = route.Replace(ByGrain, "");

        // A grain is activated where it is called first, and this route must lead to another silo.
        if (host == "us2" && RuleOf(vault).Seen is null)
        {
            await Record.ExceptionAsync(VaultAt("us", vault).SignAsync);
        }

        try
        {
            return await (route == host
                ? CourierGrain.Call(VaultAt(host, vault), method)
                : GrainsOf(host).GetGrain<ICourierGrain>(host).CallAsync(VaultAt(host, vault), method));
        }
        catch (UnauthorizedAccessException)
        {
            return Refused;
        }
    }

    private async Task<SeenCall> SeeAsync(string route, GrainId vault, string method = Read)
    {
        var runs = RunsOf(vault);
        Assert.Equal(Secret, await CallAsync(route, vault, method));

        // A one-way call returns before it has arrived.
        await World.UntilAsync(() => RunsOf(vault) > runs);
        return RuleOf(vault).Seen!;
    }

    private async Task ExpectAsync(string outcome, string route, GrainId vault, string method = Read)
    {
        for (var call = 1; call <= Repeats; call++)
        {
            var actual = await CallAsync(route, vault, method);
            Assert.True(actual == outcome, $"Call {call} of {vault.Type} has ended with '{actual}' instead of '{outcome}'.");
        }
    }

    // A permit can lapse on a busy machine, so a test waits for a hit instead of expecting one.
    private Task UntilHitAsync(GrainId vault, Func<Task<string>> read) => World.UntilAsync(async () =>
    {
        var runs = RunsOf(vault);
        Assert.Equal(Secret, await read());
        return RunsOf(vault) == runs;
    });

    private sealed class Observer : IVaultObserver, IIncomingGrainCallFilter
    {
        private GrainId? caller;

        public Task<GrainId?> FindCallerAsync() => Task.FromResult(caller);

        public Task Invoke(IIncomingGrainCallContext context)
        {
            caller = context.SourceId;
            return context.Invoke();
        }
    }
}
