using MultiDc.OrleansStreams;
using Orleans.Configuration;

namespace MultiDc.Deadlines.Tests;

public enum Status
{
    New,
    Held,
    Paid,
    Expired,
}

public sealed class Order
{
    public Status Status { get; set; }
}

public interface IOrderGrain : IGrainWithStringKey
{
    Task HoldAsync();

    Task PayAsync();

    Task<Status> GetStatusAsync();
}

#region grain
public sealed class OrderGrain([PersistentState("order")] IPersistentState<Order> order) : Grain, IOrderGrain, IDeadlineHandler
{
    public Task HoldAsync() =>
        order.WriteStateAsync(() => order.State.Status = Status.Held, Deadline.After("expire", TimeSpan.FromMinutes(15)));

    public Task PayAsync() => order.WriteStateAsync(() => order.State.Status = Status.Paid, Deadline.Cancel("expire"));

    public Task OnDeadlineAsync(DueDeadline deadline, CancellationToken cancellationToken)
    {
        var released = this.GetStreamProvider("events").GetStream<string>(StreamId.Create("seats", "released"));
        return order.WriteStateAsync(
            () => order.State.Status = Status.Expired, deadline.Done(), released.Event(this.GetPrimaryKeyString()));
    }

    public Task<Status> GetStatusAsync() => Task.FromResult(order.State.Status);
}
#endregion

/// <summary>The regions are the examples of docs/develop/deadlines.md.</summary>
[Trait("Tier", "cluster")]
public sealed class DeadlinesPageTests
{
    [Fact]
    public async Task An_order_expires_after_the_loss_of_its_datacenter_unless_it_was_paid()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 2 });
        var shop = await cluster.StartApplicationAsync("shop", static silo => silo.AddMultiDcStreams("events")
            .Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = TimeSpan.FromMinutes(2)));
        await PatientlyAsync(() => shop.GrainsIn("dc1").GetGrain<IOrderGrain>("bob").HoldAsync());
        await PatientlyAsync(() => shop.GrainsIn("dc2").GetGrain<IOrderGrain>("bob").PayAsync());

        await PatientlyAsync(async () =>
        {
            #region test
            await shop.GrainsIn("dc1").GetGrain<IOrderGrain>("ada").HoldAsync();
            await cluster.KillAsync("dc1");

            await shop.AdvanceDeadlinesAsync(TimeSpan.FromMinutes(15));
            #endregion
        });

        await PatientlyAsync(async () => Assert.Equal(Status.Expired, await StatusOfAsync("ada")));
        await PatientlyAsync(async () => Assert.Equal(Status.Paid, await StatusOfAsync("bob")));
        await shop.WaitForStreamsAsync();
        var heads = cluster.ClientIn("dc2").Keyspace("default").WithTimeout(TimeSpan.FromMinutes(2)).ScanAsync("shop/streams/heads/");
        Assert.Contains("\"events\":1", System.Text.Encoding.UTF8.GetString(Assert.Single(await heads.ToListAsync()).Value.Span));

        Task<Status> StatusOfAsync(string customer) => shop.GrainsIn("dc2").GetGrain<IOrderGrain>(customer).GetStatusAsync();
    }

    // A busy machine can end a lease at any time, which fails a call to a grain.
    private static async Task PatientlyAsync(Func<Task> call)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await call();
                return;
            }
            catch (OrleansException) when (attempt < 5)
            {
                await Task.Delay(TimeSpan.FromSeconds(1));
            }
        }
    }
}
