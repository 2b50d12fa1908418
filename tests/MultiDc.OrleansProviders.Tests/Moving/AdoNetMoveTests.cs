using Microsoft.Extensions.Hosting;
using MultiDc.Migration;
using MultiDc.OrleansProviders.Tests.GlobalGrains;
using MultiDc.OrleansProviders.Tests.Silos;
using MultiDc.Testing.Postgres;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.Moving;

public sealed class NumberedGrain([PersistentState("numbered")] IPersistentState<Basket> basket) : Grain, IGrainWithIntegerCompoundKey
{
    public Basket Basket => basket.State;
}

/// <summary>Its state has the name of <see cref="PlainDiaryGrain"/>'s, and another type.</summary>
public sealed class VoucherGrain : Grain<Voucher>, IGrainWithGuidKey;

[Trait("Tier", "cluster")]
public sealed class AdoNetMoveTests
{
    private static readonly GrainId Numbered =
        GrainId.Create(GrainType.Create("numbered"), GrainIdKeyExtensions.CreateIntegerKey(-26, "eu"));
    private static readonly GrainId Vouching = GrainId.Create("voucher", $"{Guid.NewGuid():N}");

    [Fact]
    public async Task One_call_moves_all_kinds_of_keys_from_PostgreSQL_and_names_what_it_cannot()
    {
        await using var server = await PostgresServer.StartAsync();
        var database = await server.CreateDatabaseAsync(withSchema: false);
        await server.PsqlAsync(database, Repository.Read("tests/MultiDc.OrleansProviders.Tests/Moving/orleans-tables.sql"));
        var voucher = new GrainState<Voucher>(new());
        await using (var before = await StartAsync("Default", static _ => { }))
        {
            await before.Grains.GetGrain<IPlainDiaryGrain>("quiet/bob").AppendAsync("x");
            await before.Grains.GetGrain<ICartGrain>("007").AddAsync("tea");
            await before.Grains.GetGrain<ISavingsGrain>("bob").AddAsync(300);
            await before.Grain("bob").RemindAsync(TimeSpan.FromHours(1));
            await before.Services.Storage().SetAsync(Numbered, "tea", "numbered");
            await before.Services.Storage().SetAsync(Numbered, "tea", "of no class");
            await before.Services.Storage().WriteStateAsync("state", Vouching, voucher);
            var check = await before.Services.MigrateToMultiDcAsync(new() { DryRun = true });
            Assert.Matches(
                "^4 states would be copied.*1 reminders, 2 failed\ncart/7/cart: .*SpellKey.*\n.*'of no class'.*No grain", $"{check}");
            await before.StopAsync();
        }

        await server.PsqlAsync(database, "DELETE FROM OrleansStorage WHERE GrainTypeString = 'of no class'");
        using var store = new InMemoryMultiDc();
        await using var app = await StartAsync("former", silo =>
            store.AddTo(silo.AddMultiDcGrainStorageAsDefault(static options => options.CopyFrom = "former")
                .UseMultiDcReminderService().Services));
        var lines = new List<string>();
        MigrationOptions options = new() { SpellKey = static grain => $"{grain.Key}".PadLeft(3, '0'), Progress = lines.Add };
        var report = await app.Services.MigrateToMultiDcAsync(options);
        Assert.Equal("5 states copied, 0 copied before, 0 cleared, 1 reminders, 6 equal, 0 changed since, 0 failed", $"{report}");
        Assert.Equal(["copying: 5 states in all", "comparing: 5 states in all"], lines);
        Assert.Contains(
            $"{voucher.State!.Code}", await store.Client.Keyspace("default").GetStringAsync($"default/state/{{{Vouching}}}/state"));

        // A copy that release 0.4.0 stored, in format 1, is equal, too.
        var (keyspace, mark) = (store.Client.Keyspace("default"), $"default/copied/{{{Vouching}}}/state");
        byte[] older = [.. "1:"u8, .. app.Services.GetRequiredService<Orleans.Storage.IGrainStorageSerializer>()
            .Serialize(voucher.State).ToArray()];
        await keyspace.BatchAsync([], [Do.Delete(mark)]);
        await keyspace.BatchAsync([], [Do.PutBytes($"default/state/{{{Vouching}}}/state", older), Do.PutBytes(mark, "1:"u8.ToArray())]);

        // A silo that should have been stopped writes to the former storage.
        Assert.Equal(2, await app.Grains.GetGrain<ICartGrain>("007").AddAsync("milk"));
        await app.Services.Storage("former").SetAsync(Numbered, "late", "numbered");
        var again = await app.Services.MigrateToMultiDcAsync(options);
        Assert.Matches(
            "^0 states copied, 5 copied before.*4 equal, 1 changed since, 1 failed\nnumbered/.*has changed it since", $"{again}");
        Assert.Equal((true, false), (report.IsComplete, again.IsComplete));

        // A voucher that was stored without its code gets a new one at each load. Nobody has changed its copy.
        await server.PsqlAsync(
            database,
            "UPDATE OrleansStorage SET PayloadBinary = convert_to(replace(convert_from(PayloadBinary, 'UTF8'), 'Code', 'Gone'), 'UTF8')");
        Assert.Matches(
            "3 equal, 1 changed since, 1 failed\nnot compared: 1 states", $"{await app.Services.MigrateToMultiDcAsync(options)}");

        Task<AppHost> StartAsync(string storage, Action<ISiloBuilder> more) => AppHost.StartAsync(builder => builder.UseOrleans(silo =>
        {
            var connection = ("Npgsql", server.ConnectionString(database));
            World.KeepClasses(
                silo, typeof(PlainDiaryGrain), typeof(CartGrain), typeof(SavingsGrain), typeof(ProbeGrain),
                typeof(NumberedGrain), typeof(VoucherGrain), typeof(BoxGrain<>));
            more(silo.UseLocalhostClustering().UseTransactions()
                .AddAdoNetGrainStorage(storage, (AdoNetGrainStorageOptions ado) => (ado.Invariant, ado.ConnectionString) = connection)
                .UseAdoNetReminderService((AdoNetReminderTableOptions ado) => (ado.Invariant, ado.ConnectionString) = connection));
        }));
    }
}
