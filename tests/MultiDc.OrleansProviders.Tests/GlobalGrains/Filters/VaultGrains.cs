using System.Collections.Concurrent;
using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Filters;

public interface IAdminRequest;

[GenerateSerializer]
public abstract class AdminRequest<T> : TaskRequest<T>, IAdminRequest;

/// <summary>A request that is its own outgoing filter, and signs itself.</summary>
[GenerateSerializer]
public abstract class SignedRequest<T> : TaskRequest<T>, IOutgoingGrainCallFilter
{
    async Task IOutgoingGrainCallFilter.Invoke(IOutgoingGrainCallContext context)
    {
        RequestContext.Set("signature", "signed");
        await context.Invoke();
    }
}

[AttributeUsage(AttributeTargets.Method), InvokableBaseType(typeof(GrainReference), typeof(Task<>), typeof(AdminRequest<>))]
public sealed class AdminAttribute : Attribute;

[AttributeUsage(AttributeTargets.Method), InvokableBaseType(typeof(GrainReference), typeof(Task<>), typeof(SignedRequest<>))]
public sealed class SignedAttribute : Attribute;

/// <summary>Each method returns what it has seen.</summary>
public interface IVaultGrain : IGrainWithStringKey
{
    [ReadOnly, CachedRead]
    Task<string> ReadAsync();

    [ReadOnly, CachedRead, Admin]
    Task<string> AuditAsync();

    [Signed]
    Task<string> SignAsync();

    [OneWay]
    Task PokeAsync();

    [ReadOnly]
    IAsyncEnumerable<string> ListAsync();

    [Transaction(TransactionOption.CreateOrJoin)]
    Task<string> TransactAsync();

    Task RemindAsync();

    Task StopRemindingAsync();

    /// <summary>Notes "waits", and returns when the gate has opened.</summary>
    Task WaitAsync();

    Task<GrainId?> AskAsync(IVaultObserver observer);
}

public interface IVaultObserver : IGrainObserver
{
    Task<GrainId?> FindCallerAsync();
}

public interface ICourierGrain : IGrainWithStringKey
{
    Task<string> CallAsync(IVaultGrain vault, string method);

    Task<string> ReadWhenActivatedAsync();
}

/// <summary>What the filters of one grain refuse, and what they have seen last.</summary>
public sealed class VaultRule
{
    public GrainId? BannedCaller { get; set; }

    public bool RefusesAdmins { get; set; }

    /// <summary>A token whose entry "expires" is not above this has expired.</summary>
    public int Now { get; set; }

    public SeenCall? Seen { get; set; }

    public ConcurrentQueue<SeenCall> Refused { get; } = new();

    /// <summary>The sources of reminder ticks.</summary>
    public ConcurrentQueue<GrainId?> Ticks { get; } = new();
}

public sealed record SeenCall(GrainId? Source, Type Request, string Options, GrainInterfaceType Interface, string ContextKeys);

/// <summary>The application's authorization, for the whole silo or for one grain class.</summary>
public sealed class Gatekeeper : IIncomingGrainCallFilter
{
    private readonly ConcurrentDictionary<GrainId, VaultRule> rules = new();

    public VaultRule RuleOf(GrainId grain) => rules.GetOrAdd(grain, static _ => new());

    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (context.MethodName == nameof(IRemindable.ReceiveReminder))
        {
            RuleOf(context.TargetId).Ticks.Enqueue(context.SourceId);
        }

        // Orleans starts an enumeration through an extension of the grain.
        if (context.Request.GetMethod()?.DeclaringType != typeof(IVaultGrain)
            && context.Request.GetMethod()?.Name != nameof(IAsyncEnumerableGrainExtension.StartEnumeration))
        {
            return context.Invoke();
        }

        var rule = RuleOf(context.TargetId);
        var keys = string.Join(' ', RequestContext.Keys.Where(static key => key.StartsWith("multidc.", StringComparison.Ordinal)));
        rule.Seen = new(context.SourceId, context.Request.GetType(), $"{((IRequest)context.Request).Options}", context.InterfaceType, keys);
        var isRefused = context.SourceId == rule.BannedCaller || (rule.RefusesAdmins && context.Request is IAdminRequest)
            || (RequestContext.Get("expires") is int expires && expires <= rule.Now);
        if (isRefused)
        {
            rule.Refused.Enqueue(rule.Seen);
            throw new UnauthorizedAccessException("The gatekeeper refuses.");
        }

        return context.Invoke();
    }
}

/// <summary>Notes "runs" for each read.</summary>
[PreferLocalPlacement, MayInterleave(nameof(IsAdmin))]
public abstract class Vault(Notes notes) : Grain, IVaultGrain, IRemindable
{
    private string Name => $"{this.GetGrainId()}";

    public static bool IsAdmin(IInvokable request) => request is IAdminRequest;

    public Task<string> ReadAsync()
    {
        notes.Add(Name, "runs");
        return Task.FromResult($"secret{RequestContext.Get("baggage")}");
    }

    public Task<string> AuditAsync() => ReadAsync();

    public Task<string> SignAsync() => Task.FromResult($"{RequestContext.Get("signature")}");

    public Task PokeAsync() => ReadAsync();

    public async IAsyncEnumerable<string> ListAsync()
    {
        yield return await ReadAsync();
    }

    public Task<string> TransactAsync() => ReadAsync();

    public Task RemindAsync() => this.RegisterOrUpdateReminder("tick", TimeSpan.Zero, TimeSpan.FromMilliseconds(300));

    public async Task StopRemindingAsync() => await this.UnregisterReminder((await this.GetReminder("tick"))!);

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;

    public Task WaitAsync()
    {
        notes.Add(Name, "waits");
        return notes.GateOf(Name).Task;
    }

    public Task<GrainId?> AskAsync(IVaultObserver observer) => observer.FindCallerAsync();
}

[GrainType("vault")]
public sealed class VaultGrain(Notes notes) : Vault(notes);

/// <summary>The reference, which Orleans alone routes.</summary>
[GrainType("vault.local"), ClusterGrain]
public sealed class LocalVaultGrain(Notes notes) : Vault(notes);

[GrainType("vault.guarded")]
public sealed class GuardedVaultGrain(Notes notes, Gatekeeper gatekeeper) : Vault(notes), IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context) => gatekeeper.Invoke(context);
}

/// <summary>The application has declared that cached reads may skip its filter.</summary>
[GrainType("vault.skippable")]
public sealed class SkippableVaultGrain(Notes notes, Gatekeeper gatekeeper) : Vault(notes), IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context) => gatekeeper.Invoke(context);
}

/// <summary>Calls vaults from one silo. If its key is the id of a vault, it reads that one while it is activated.</summary>
[ClusterGrain, PreferLocalPlacement]
public sealed class CourierGrain : Grain, ICourierGrain
{
    private string readWhenActivated = "";

    public static Task<string> Call(IVaultGrain vault, string method) => method switch
    {
        nameof(IVaultGrain.AuditAsync) => vault.AuditAsync(),
        nameof(IVaultGrain.SignAsync) => vault.SignAsync(),
        nameof(IVaultGrain.PokeAsync) => PokeAsync(vault),
        nameof(IVaultGrain.ListAsync) => vault.ListAsync().SingleAsync().AsTask(),
        nameof(IVaultGrain.TransactAsync) => vault.TransactAsync(),
        _ => vault.ReadAsync(),
    };

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (this.GetPrimaryKeyString() is var key && key.StartsWith("vault", StringComparison.Ordinal))
        {
            readWhenActivated = await GrainFactory.GetGrain<IVaultGrain>(GrainId.Parse(key)).ReadAsync();
        }
    }

    public Task<string> CallAsync(IVaultGrain vault, string method) => Call(vault, method);

    public Task<string> ReadWhenActivatedAsync() => Task.FromResult(readWhenActivated);

    private static async Task<string> PokeAsync(IVaultGrain vault)
    {
        await vault.PokeAsync();
        return "secret";
    }
}
