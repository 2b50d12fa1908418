using MultiDc.OrleansProviders.Queries;
using MultiDc.OrleansProviders.Queries.Core;

namespace MultiDc.OrleansProviders;

/// <summary>
/// Defines an index on the stored state of a grain class. Add it to the silo with <c>AddMultiDcGrainIndex</c>, and query it through
/// <see cref="IGrainQueries"/>.
/// </summary>
/// <typeparam name="TGrain">The grain class, not its interface.</typeparam>
/// <typeparam name="TState">The type of its state.</typeparam>
/// <typeparam name="TValue">
/// The type of the indexed value: <see cref="string"/>, an integer of up to 64 bits, an enum, <see cref="bool"/>, <see cref="decimal"/>,
/// <see cref="Guid"/>, <see cref="DateTime"/>, <see cref="DateTimeOffset"/>, <see cref="DateOnly"/>, <see cref="TimeOnly"/> or
/// <see cref="TimeSpan"/>. It may be nullable.
/// </typeparam>
public sealed class GrainIndex<TGrain, TState, TValue> : IDeclaredIndex
{
    private readonly Func<TState, TValue?> select;

    /// <summary>Defines an index.</summary>
    /// <param name="name">A name that is unique in the application: 1 to 40 letters, digits, dashes and underscores.</param>
    /// <param name="select">
    /// Returns the value to index, or null to leave the grain out. The result must depend only on the stored state. If the function throws
    /// during a write, nothing is written.
    /// </param>
    /// <param name="version">
    /// Each version is a separate index. A changed selector needs no new version, but with one, you can build it before you query it.
    /// </param>
    /// <param name="stateName">The name of the state. It is required only if the class has several states of this type.</param>
    /// <exception cref="ArgumentException">The name, the version or the type of the value is not valid.</exception>
    public GrainIndex(string name, Func<TState, TValue?> select, int version = 1, string? stateName = null)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(select);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(version);
        if (!IndexKeys.IsName(name))
        {
            throw new ArgumentException(
                $"'{name}' is not a valid index name. Use 1 to {IndexKeys.MaxNameLength} letters, digits, dashes and underscores.",
                nameof(name));
        }

        if (!IndexValue.Supports(typeof(TValue)))
        {
            throw new ArgumentException(
                $"Index '{name}' cannot have values of type {typeof(TValue)}. Select a string, an integer, an enum, a bool, a decimal, "
                + "a Guid, a date or a time.",
                nameof(select));
        }

        this.select = select;
        Name = name;
        Version = version;
        StateName = stateName;
    }

    /// <summary>The name of the index.</summary>
    public string Name { get; }

    /// <summary>The version of its definition.</summary>
    public int Version { get; }

    /// <summary>The name of the state. Null if its type identifies it.</summary>
    public string? StateName { get; }

    string IDeclaredIndex.Id => ToString();

    Delegate IDeclaredIndex.Selector => select;

    StoredClass IDeclaredIndex.Resolve(StoredClasses classes) => classes.FindState<TGrain, TState>(StateName);

    /// <summary>Returns the name and the version, such as <c>by-customer.1</c>.</summary>
    public override string ToString() => IndexKeys.IdOf(Name, Version);

    IndexValue? IDeclaredIndex.Select(object state) => IndexValue.Of(select((TState)state));
}
