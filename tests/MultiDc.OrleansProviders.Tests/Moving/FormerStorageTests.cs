using Orleans.EventSourcing.StateStorage;
using Orleans.Storage;
using Orleans.Transactions;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Moving;

[Trait("Tier", "quick")]
public sealed class FormerStorageTests : ProviderTests
{
    [Theory]
    [InlineData("etag")]
    [InlineData("etag new")]
    [InlineData("new")]
    [InlineData("null")]
    [InlineData("fills")]
    [InlineData("false etag new")]
    [InlineData("flag etag new")]
    public async Task A_state_is_found_however_its_storage_treats_RecordExists_and_none_is_made_up(string habits)
    {
        var (former, voucher) = (new HomemadeStorage(habits), new Voucher());
        var storage = Moving(former).Storage();
        await former.ClearStateAsync("cleared", Ada, new GrainState<Basket>());
        Assert.False((await ReadAsync<Basket>(storage, "cleared", Ada)).RecordExists);
        Assert.False((await ReadAsync<List<string>>(storage, "cart", Ada)).RecordExists);
        Assert.False((await ReadAsync<Voucher>(storage, "voucher", Ada)).RecordExists);
        Assert.Empty(await KeysAsync());

        former.Put<List<string>>("cart", Ada, ["tea", "milk"]);
        former.Put("voucher", Ada, voucher);
        Assert.Equal(["tea", "milk"], (await ReadAsync<List<string>>(storage, "cart", Ada)).State);
        Assert.Equal(voucher.Code, (await ReadAsync<Voucher>(storage, "voucher", Ada)).State!.Code);
    }

    [Theory]
    [InlineData("new")]
    [InlineData("fills")]
    public async Task A_state_without_flag_and_ETag_is_found_although_one_member_is_new_at_each_read(string habits)
    {
        var former = new HomemadeStorage(habits);
        var storage = Moving(former).Storage();
        Assert.False((await ReadAsync<Visit>(storage, "visit", Ada)).RecordExists);
        former.Put("visit", Ada, new { Count = 3 });
        Assert.Equal(3, (await ReadAsync<Visit>(storage, "visit", Ada)).State!.Count);
    }

    [Fact]
    public async Task A_cleared_state_stays_absent_although_it_has_an_ETag_and_differs_from_a_new_one()
    {
        var former = new HomemadeStorage("flag etag new");
        await former.ClearStateAsync("voucher", Ada, new GrainState<Voucher>());
        Assert.False((await ReadAsync<Voucher>(Moving(former).Storage(), "voucher", Ada)).RecordExists);
    }

    [Fact]
    public async Task Journaled_and_transactional_states_are_copied_by_the_types_that_their_grains_see()
    {
        var former = new HomemadeStorage();
        var services = Moving(former);
        var (diary, savings) = (GrainId.Create("viewdiary", "ada"), GrainId.Create("savings", "ada"));
        former.Put(typeof(ViewDiaryGrain).FullName!, diary, new GrainStateWithMetaData<Basket>(new() { Item = "tea" }));
        former.Put("deposit", savings, new TransactionalStateRecord<Deposit> { CommittedState = new() { Count = 1300 } });

        Assert.Equal(new(1, 0, 0), await services.CopyGrainStateToMultiDcAsync<Basket>("former", "Default", "state", [diary]));
        Assert.Equal(new(1, 0, 0), await services.CopyGrainStateToMultiDcAsync<Deposit>("former", "Default", "deposit", [savings]));
        Assert.Contains("1300", await Keyspace.GetStringAsync("default/state/{savings/ada}/deposit"));
    }

    [Fact]
    public async Task A_state_that_cannot_be_copied_does_not_hold_up_the_others()
    {
        var former = new HomemadeStorage();
        var carts = Enumerable.Range(0, 100).Select(static number => GrainId.Create("cart", $"{number}")).ToArray();
        Array.ForEach(carts, cart => former.Put<List<string>>("cart", cart, ["tea"]));
        former.Put("cart", carts[0], "no list");

        await Assert.ThrowsAsync<System.Text.Json.JsonException>(
            () => Moving(former).CopyGrainStateToMultiDcAsync<List<string>>("former", "Default", "cart", carts));
        Assert.Equal(99, await Keyspace.ScanAsync("default/state/").CountAsync());
        Assert.Contains("cart/0", Assert.Single(Log.Of(6340)));
    }

    private static async Task<GrainState<T>> ReadAsync<T>(IGrainStorage storage, string name, GrainId grain)
    {
        var state = new GrainState<T>();
        await storage.ReadStateAsync(name, grain, state);
        return state;
    }

    private IServiceProvider Moving(HomemadeStorage former) => Silo(silo => silo
        .AddMultiDcGrainStorageAsDefault(static options => options.CopyFrom = "former")
        .Services.AddKeyedSingleton<IGrainStorage>("former", former));
}

[GenerateSerializer]
public sealed class Visit
{
    [Id(0)]
    public int Count { get; set; }

    [Id(1)]
    public Guid Trace { get; set; } = Guid.NewGuid();
}
