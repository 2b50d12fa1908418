using Microsoft.Extensions.Hosting;
using MultiDc.Server.Hosting;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Tests.Manual;

/// <summary>The code of docs/develop/streams.md, word for word.</summary>
internal static class StreamsPage
{
    public static void AddSilo(HostApplicationBuilder builder)
    {
        #region A development silo
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering()
            .UseMultiDc()
            .AddMultiDcGrainStorageAsDefault()
            .AddMultiDcStreams("events"));
        #endregion
    }

    public static void AddClient(HostApplicationBuilder builder)
    {
        #region Its client
        builder.UseOrleansClient(client => client
            .UseLocalhostClustering()
            .AddMultiDcStreams("events"));
        #endregion
    }

    public static async Task PublishAsync(IClusterClient client)
    {
        #region Publishing
        var orders = client.GetStreamProvider("events").GetStream<int>("orders", "ada");
        await orders.OnNextAsync(42);
        #endregion
    }

    public static async Task RewindAsync(IAsyncStream<int> orders)
    {
        #region Rewinding
        await orders.SubscribeAsync((amount, token) => Console.Out.WriteLineAsync($"Replayed {amount}"), MultiDcStreams.Beginning);
        #endregion
    }
}

#region A consumer
public interface IAuditGrain : IGrainWithStringKey;

[ImplicitStreamSubscription("orders")]
public sealed class AuditGrain : Grain, IAuditGrain, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<int>().ResumeAsync(OnOrderAsync, OnErrorAsync);

    private Task OnOrderAsync(int amount, StreamSequenceToken? token) =>
        Console.Out.WriteLineAsync($"{this.GetPrimaryKeyString()} ordered for {amount}");

    private static Task OnErrorAsync(Exception exception) => Console.Error.WriteLineAsync(exception.Message);
}
#endregion

#region The outbox
public interface ICheckoutGrain : IGrainWithStringKey
{
    Task OrderAsync(int amount);
}

public sealed class CheckoutGrain([PersistentState("orders")] IPersistentState<List<int>> orders) : Grain, ICheckoutGrain
{
    public async Task OrderAsync(int amount)
    {
        var stream = this.GetStreamProvider("events").GetStream<int>("orders", this.GetPrimaryKeyString());
        await orders.WriteStateAsync(() => orders.State.Add(amount), stream.Event(amount));
    }
}
#endregion

#region Exactly once
[GenerateSerializer]
public sealed class Revenue
{
    [Id(0)] public long Total { get; set; }
    [Id(1)] public StreamSequenceToken? LastToken { get; set; }
}

public interface IRevenueGrain : IGrainWithStringKey
{
    Task<long> GetTotalAsync();
}

[ImplicitStreamSubscription("orders")]
public sealed class RevenueGrain([PersistentState("revenue")] IPersistentState<Revenue> revenue)
    : Grain, IRevenueGrain, IStreamSubscriptionObserver
{
    public Task<long> GetTotalAsync() => Task.FromResult(revenue.State.Total);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(OnOrderAsync);

    private async Task OnOrderAsync(int amount, StreamSequenceToken? token)
    {
        if (token!.CompareTo(revenue.State.LastToken) <= 0)
        {
            return;
        }

        revenue.State.Total += amount;
        revenue.State.LastToken = token;
        await revenue.WriteStateAsync();
    }
}
#endregion
