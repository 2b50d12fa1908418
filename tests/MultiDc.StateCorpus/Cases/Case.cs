using MultiDc.StateCorpus.Running;

namespace MultiDc.StateCorpus.Cases;

/// <summary>An object to store, and what an application observes of it.</summary>
internal abstract class Case(string name)
{
    public string Name => name;

    /// <summary>The member that a refusal must name, or an empty string for the state itself. If null, JSON must accept it.</summary>
    public string? RefusableMember { get; set; }

    /// <summary>True if a part that the case does not observe cannot be stored. Releases accepted the state and lost that part.</summary>
    public bool HasUnstorablePart { get; set; }

    /// <summary>True if the binary format must accept the object.</summary>
    public bool IsRequiredInBinary { get; set; }

    /// <summary>True if a put must accept the object.</summary>
    public bool IsRequiredAsValue { get; set; }

    /// <summary>True if the observation of a typed value includes a harmless difference. Grain state must never differ.</summary>
    public bool MayDiffer { get; set; }

    /// <summary>True if the observation includes something that the manual says a typed value does not keep.</summary>
    public bool MayDifferAsValue { get; set; }

    /// <summary>The formats in which the previous release cannot read the object, as the changelog says.</summary>
    public StoredAs[] CannotDowngradeIn { get; set; } = [];

    /// <summary>True if the case measures the cost of a write. It is not frozen.</summary>
    public bool IsLarge { get; set; }

    public string? SmallerCase { get; set; }

    public void MarkUnstorable(string member)
    {
        RefusableMember = member;
        HasUnstorablePart = true;
    }

    public bool MayBeRefused(StoredAs format) => format switch
    {
        StoredAs.Json => RefusableMember is not null,
        StoredAs.Binary => !IsRequiredInBinary,
        _ => !IsRequiredAsValue,
    };

    public abstract object? Create(IServiceProvider services);

    public abstract string Observe(object? state);

    public abstract Task WriteAsync(Application application, object? state);

    public abstract object? Read(Application application);
}

internal sealed class Case<T>(string name, Func<IServiceProvider, T> create, Func<T, string> observe) : Case(name)
{
    public override object? Create(IServiceProvider services) => create(services);

    public override string Observe(object? state) => Escape(observe((T)state!));

    public override Task WriteAsync(Application application, object? state) => application.WriteAsync((T)state!);

    public override object? Read(Application application) => application.Read<T>();
}
