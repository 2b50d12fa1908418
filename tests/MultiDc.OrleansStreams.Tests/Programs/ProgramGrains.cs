using MultiDc.OrleansProviders;
using MultiDc.OrleansStreams.Tests.Deployments;
using Orleans.Concurrency;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Tests.Programs;

/// <summary>Where the paying grain throws.</summary>
public enum FailurePoint
{
    None,
    BeforeEvents,
    BetweenEvents,
    AfterChange,
    AfterWrite,
}

/// <summary>What happens when the payment is delivered.</summary>
public enum Fate
{
    Handled,
    FailsOnce,
    Deactivates,
    OutlastsTimeout,
    AlwaysFails,
    CalleeTimesOut,
    UserIsRejected,
}

public enum Entry
{
    Method,
    Timer,
    SlowMethod,
}

public interface IAccount : IGrainWithStringKey
{
    Task PayAsync(Transfer transfer);

    /// <summary>Writes whatever is in memory, and returns the stored payments.</summary>
    Task<Payment[]> SaveAsync();
}

public interface IPlainAccount : IAccount;

public interface IReentrantAccount : IAccount;

public interface IWallet : IGrainWithStringKey
{
    Task<Payment[]> ListAsync();
}

[GenerateSerializer, Immutable]
public sealed record Payment([property: Id(0)] int Id, [property: Id(1)] int Amount, [property: Id(2)] Fate Fate);

[GenerateSerializer, Immutable]
public sealed record Transfer(
    [property: Id(0)] Payment Payment, [property: Id(1)] string Payee, [property: Id(2)] Entry Entry,
    [property: Id(3)] FailurePoint Failure, [property: Id(4)] bool PassesEventsToWrite, [property: Id(5)] bool Deactivates);

[GenerateSerializer]
public sealed class Payments
{
    [Id(0)]
    public List<Payment> All { get; init; } = [];

    [Id(1)]
    public StreamSequenceToken? Last { get; set; }
}

/// <summary>Debits a payment, and publishes it to the payee's wallet and to the payee's news.</summary>
public abstract class Account(IPersistentState<Payments> debits) : Grain, IAccount
{
    public async Task PayAsync(Transfer transfer)
    {
        if (transfer.Entry == Entry.Timer)
        {
            var done = new TaskCompletionSource();
            var once = new GrainTimerCreationOptions(TimeSpan.Zero, Timeout.InfiniteTimeSpan) { Interleave = true };
            using var timer = this.RegisterGrainTimer(() => DebitAndTellAsync(transfer, done), once);
            await done.Task.WaitAsync(DeploymentWorld.ResponseTimeout);
            return;
        }

        await Task.Delay(transfer.Entry == Entry.SlowMethod ? DeploymentWorld.ResponseTimeout * 1.1 : TimeSpan.Zero);
        await DebitAsync(transfer);
    }

    public async Task<Payment[]> SaveAsync()
    {
        await debits.WriteStateAsync();
        return [.. debits.State.All];
    }

    private async Task DebitAndTellAsync(Transfer transfer, TaskCompletionSource done)
    {
        try
        {
            await DebitAsync(transfer);
        }
        finally
        {
            done.SetResult();
        }
    }

    private async Task DebitAsync(Transfer transfer)
    {
        var payment = transfer.Payment;
        var wallet = this.GetStreamProvider("patient").GetStream<Payment>(Wallet.Space, transfer.Payee);
        var news = this.GetStreamProvider("hasty").GetStream<string>(Forgetful.Space, transfer.Payee);
        RequestContext.Set("user", payment.Fate == Fate.UserIsRejected ? "mallory" : "ada");
        FailAt(FailurePoint.BeforeEvents);
        if (transfer.PassesEventsToWrite)
        {
            await debits.WriteStateAsync(Change, wallet.Event(payment), news.Event($"{payment.Id}"));
        }
        else
        {
            wallet.PublishWithNextWrite(payment);
            FailAt(FailurePoint.BetweenEvents);
            news.PublishWithNextWrite($"{payment.Id}");
            Change();
            await debits.WriteStateAsync();
        }

        if (transfer.Deactivates)
        {
            DeactivateOnIdle();
        }

        FailAt(FailurePoint.AfterWrite);

        void Change()
        {
            debits.State.All.Add(payment);
            FailAt(FailurePoint.AfterChange);
        }

        void FailAt(FailurePoint point)
        {
            if (transfer.Failure == point)
            {
                throw new InvalidOperationException($"The program fails at {point}.");
            }
        }
    }
}

[GlobalGrain]
public sealed class PlainAccount([PersistentState("debits")] IPersistentState<Payments> debits) : Account(debits), IPlainAccount;

[GlobalGrain, Reentrant]
public sealed class ReentrantAccount([PersistentState("debits")] IPersistentState<Payments> debits) : Account(debits), IReentrantAccount;

/// <summary>Credits each payment exactly once, as the guide describes.</summary>
[GrainType("deployments.worker.wallet"), GlobalGrain, OnWorkers, ImplicitStreamSubscription(Space)]
public sealed class Wallet([PersistentState("credits")] IPersistentState<Payments> credits, Journal journal)
    : Grain, IWallet, IStreamSubscriptionObserver
{
    public const string Space = "programs.wallet";

    public Task<Payment[]> ListAsync() => Task.FromResult<Payment[]>([.. credits.State.All]);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<Payment>()
        .ResumeAsync(CreditAsync, error => journal.AddAsync($"{this.GetPrimaryKeyString()}/reports", error.Message));

    private async Task CreditAsync(Payment payment, StreamSequenceToken? token)
    {
        // The token does not remember a slow handler, so only its reply ends its delivery.
        await MisbehaveAsync(payment);
        if (token!.CompareTo(credits.State.Last) > 0)
        {
            credits.State.All.Add(payment);
            credits.State.Last = token;
            await credits.WriteStateAsync();
        }
    }

    private async Task MisbehaveAsync(Payment payment)
    {
        var attempts = $"{this.GetPrimaryKeyString()}/attempts/{payment.Id}";
        await journal.AddAsync(attempts, 1);
        switch (payment.Fate)
        {
            case Fate.FailsOnce when journal[attempts] is [_]:
            case Fate.AlwaysFails:
                throw new InvalidOperationException("The handler fails.");
            case Fate.Deactivates:
                DeactivateOnIdle();
                break;
            case Fate.OutlastsTimeout:
                await Task.Delay(DeploymentWorld.ResponseTimeout * 1.3);
                DeactivateOnIdle();
                break;
            case Fate.CalleeTimesOut:
                await GrainFactory.GetGrain<ISleeper>(World.NewKey()).SleepAsync();
                break;
        }
    }
}
