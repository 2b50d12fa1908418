using MultiDc.OrleansProviders;
using Orleans.Configuration;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Tests.Operations;

public interface IInvoiceGrain : IGrainWithStringKey
{
    Task<string[]> ListAsync();
}

/// <summary>Passes each order on to its invoice through the outbox.</summary>
[GlobalGrain, ImplicitStreamSubscription("new-orders")]
public sealed class OrderDeskGrain : Grain<int>, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<string>().ResumeAsync((item, _) =>
    {
        this.GetStreamProvider("events").GetStream<string>("billed-orders", this.GetPrimaryKeyString()).PublishWithNextWrite(item);
        return WriteStateAsync();
    });
}

[GlobalGrain, ImplicitStreamSubscription("billed-orders")]
public sealed class InvoiceGrain : Grain<List<string>>, IInvoiceGrain, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<string>().ResumeAsync((item, _) =>
    {
        State.Add(item);
        return WriteStateAsync();
    });

    public Task<string[]> ListAsync() => Task.FromResult(State.Distinct().ToArray());
}

/// <summary>Fails until the journal has a line under "KEY/fixed".</summary>
[ImplicitStreamSubscription("repairs")]
public sealed class RepairedGrain(Journal journal) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<string>().ResumeAsync(
        (item, _) => journal[$"{this.GetPrimaryKeyString()}/fixed"] is []
            ? throw new FormatException($"{item} is not understood")
            : journal.AddAsync(this.GetPrimaryKeyString(), item));
}

internal static class OrderGrains
{
    /// <summary>Removes this assembly's other grain classes, which need other providers.</summary>
    public static ISiloBuilder WithOnlyGrains(this ISiloBuilder silo, params Type[] kept) =>
        silo.ConfigureServices(services => services.PostConfigure<GrainTypeOptions>(
            options => options.Classes.RemoveWhere(type => type.Assembly == typeof(OrderGrains).Assembly && !kept.Contains(type))));

    public static ISiloBuilder WithOrderGrains(this ISiloBuilder silo) => silo.WithOnlyGrains(typeof(OrderDeskGrain), typeof(InvoiceGrain));

    public static IAsyncStream<string> OrdersOf(IServiceProvider host, string customer) =>
        host.GetRequiredKeyedService<IStreamProvider>("events").GetStream<string>("new-orders", customer);
}
