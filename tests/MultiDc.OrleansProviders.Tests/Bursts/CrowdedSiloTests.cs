using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.Time.Testing;
using MultiDc.OrleansProviders.Queueing;

namespace MultiDc.OrleansProviders.Tests.Bursts;

public sealed class CrowdedSiloTests : ProviderTests
{
    [Fact]
    public async Task Providers_share_one_queue_and_membership_passes_it_with_priority()
    {
        var client = DispatchProxy.Create<IMultiDcClient, StalledClient>();
        var stalled = (StalledClient)(object)client;
        stalled.Reserve = Store.Client;
        var services = Silo(
            silo => silo.UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService()
                .Services.AddSingleton(client).AddSingleton<TimeProvider>(new FakeTimeProvider()));
        var reminders = services.GetRequiredService<IReminderTable>();
        var reads = Task.WhenAll(Enumerable.Range(0, (ProviderQueues.Places / 2) + 10).SelectMany(number =>
            new Task[] { services.Storage().ReadAsync(Given.Ada, $"{number}"), reminders.ReadRow(Given.Ada, $"{number}") }));
        Assert.Equal(ProviderQueues.Places, stalled.Calls.Count(static name => name == nameof(client.GetAsync)));

        var table = services.GetRequiredService<IMembershipTable>();
        await table.InitializeMembershipTableAsync(true).WaitAsync(TimeSpan.FromMinutes(2));
        await table.UpdateIAmAliveAsync(new() { SiloAddress = Given.Address(1), IAmAliveTime = Given.Noon });
        Assert.Equal(2, (await KeysAsync()).Length);

        stalled.Answer.SetResult(await Store.Client.GetAsync("default", "absent"));
        await reads.WaitAsync(TimeSpan.FromMinutes(2));
    }
}

/// <summary>A client whose reads wait for the test, unless they have priority.</summary>
public class StalledClient : DispatchProxy
{
    public IMultiDcClient? Reserve { get; set; }

    public TaskCompletionSource<ReadResult> Answer { get; } = new();

    public ConcurrentQueue<string> Calls { get; } = new();

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        Calls.Enqueue(targetMethod!.Name);
        return targetMethod.Name == nameof(IMultiDcClient.WithPriority) ? Reserve : Answer.Task;
    }
}
