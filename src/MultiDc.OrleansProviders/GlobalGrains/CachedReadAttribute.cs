namespace MultiDc.OrleansProviders;

/// <summary>
/// Lets silos in other clusters answer repeated calls of this method from memory. The reads stay linearizable, because a global grain
/// revokes the cached results before any call that could change them.
/// </summary>
/// <remarks>
/// Put it on a method of a grain interface, together with <c>[ReadOnly]</c>. It promises that the result depends only on the grain's
/// memory, the arguments and the <see cref="RequestContext"/>, and that this memory changes only within calls that lack <c>[ReadOnly]</c>.
/// <see cref="MultiDcGlobalGrainOptions.CheckCachedReads"/> finds methods that break this promise. If the application has incoming call
/// filters, results are cached only if all of them are among the <see cref="MultiDcGlobalGrainOptions.SkippableFilters"/>.
/// </remarks>
/// <example>
/// <code>
/// public interface IProductGrain : IGrainWithStringKey
/// {
///     [ReadOnly, CachedRead]
///     Task&lt;decimal&gt; GetPriceAsync(string currency);
///
///     Task SetPriceAsync(decimal price);
/// }
/// </code>
/// </example>
[AttributeUsage(AttributeTargets.Method)]
public sealed class CachedReadAttribute : Attribute;
