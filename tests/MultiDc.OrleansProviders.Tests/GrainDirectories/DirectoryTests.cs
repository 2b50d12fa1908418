using Orleans.GrainDirectory;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.GrainDirectories;

[Trait("Tier", "quick")]
public sealed class DirectoryTests : ProviderTests
{
    private readonly IGrainDirectory directory;

    public DirectoryTests() => directory = DirectoryOf("eu");

    [Theory]
    [InlineData("ada", 1)]
    [InlineData("{}", 2500)]
    public async Task An_entry_comes_back_whole_until_it_is_unregistered(string key, int times)
    {
        var address = At(1, GrainId.Create("cart", string.Concat(Enumerable.Repeat(key, times))));
        Assert.Null(await directory.Lookup(address.GrainId));
        Assert.Equal(address, await directory.Register(address));
        var found = await directory.Lookup(address.GrainId);
        Assert.Equal((address, address.MembershipVersion), (found, found!.MembershipVersion));
        Assert.Null(await DirectoryOf("eu2").Lookup(address.GrainId));
        Assert.True((await Keyspace.ScanAsync("").SingleAsync()).Lease.IsNone);

        await directory.Unregister(address);
        await directory.Unregister(address);
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task Others_get_the_first_entry_and_cannot_remove_it()
    {
        var first = At(1);
        await directory.Register(first);
        Assert.Equal(first, await directory.Register(At(1)));
        Assert.Equal(first, await directory.Register(new() { GrainId = Ada, ActivationId = first.ActivationId, SiloAddress = Address(2) }));
        Assert.Equal(first, await directory.Register(At(2), previousAddress: At(1)));
        await directory.Unregister(At(1));
        Assert.Equal(first, await directory.Lookup(Ada));
    }

    [Fact]
    public async Task The_previous_entry_is_replaced_also_by_its_own_silo_and_need_not_be_there()
    {
        var (first, second) = (At(1), At(1));
        Assert.Equal(first, await directory.Register(first, previousAddress: At(9)));
        Assert.Equal(second, await directory.Register(second, first));
        Assert.Equal(second, await directory.Lookup(Ada));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_replacement_is_one_step(bool isRivalQuicker)
    {
        var (dead, rival, own) = (At(1), At(2), At(3));
        await directory.Register(dead);
        Faults.NextWrites(WriteFault.None, WriteFault.Custom(async send =>
        {
            await (isRivalQuicker ? directory.Register(rival, dead) : directory.Unregister(dead));
            return await send();
        }));
        Assert.Equal(isRivalQuicker ? rival : own, await directory.Register(own, dead));
        Assert.Equal(isRivalQuicker ? rival : own, await directory.Lookup(Ada));
    }

    [Fact]
    public async Task A_slow_removal_does_not_take_the_successor()
    {
        var (first, second) = (At(1), At(2));
        await directory.Register(first);
        Faults.NextWrites(WriteFault.Custom(async send =>
        {
            await directory.Register(second, first);
            return await send();
        }));
        await directory.Unregister(first);
        Assert.Equal(second, await directory.Lookup(Ada));
    }

    [Fact]
    public async Task All_rivals_are_told_one_winner() => Assert.Single(
        (await Task.WhenAll(Enumerable.Range(0, 20).Select(silo => Task.Run(() => directory.Register(At(silo)))))).Distinct());

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_a_write_without_an_answer_it_finds_out_who_won(bool hasHappened)
    {
        var address = At(1);
        Faults.NextWrites(hasHappened ? WriteFault.AnswerLost : WriteFault.RequestLost);
        Assert.Equal(address, await directory.Register(address));
        Assert.Equal(address, await directory.Lookup(Ada));

        Faults.OnWrite = static (_, _) => WriteFault.RequestLost;
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(() => directory.Register(At(2)));
    }

    [Fact]
    public async Task Lookups_fail_so_that_Orleans_repeats_them_and_the_death_of_silos_never_fails()
    {
        await Keyspace.PutAsync("default/directory/eu/cart/ada", """1:{"silo":"?","activation":"?","membershipVersion":1}""");
        await Assert.ThrowsAnyAsync<OrleansException>(() => directory.Lookup(Ada));
        Faults.IsUnavailable = true;
        await Assert.ThrowsAnyAsync<OrleansException>(() => directory.Lookup(Ada));
        Assert.True(directory.UnregisterSilos([Address(1)]).IsCompletedSuccessfully);
        Assert.True(directory.UnregisterSilos([Address(1)], new CancellationToken(canceled: true)).IsCompletedSuccessfully);
    }

    private static GrainAddress At(int silo, GrainId? grain = null) =>
        new() { GrainId = grain ?? Ada, SiloAddress = Address(silo), ActivationId = ActivationId.NewId(), MembershipVersion = new(51) };

    private IGrainDirectory DirectoryOf(string clusterId) =>
        Silo(static silo => silo.AddMultiDcGrainDirectory("carts"), $"Orleans:ClusterId={clusterId}")
            .GetRequiredKeyedService<IGrainDirectory>("carts");
}
