namespace MultiDc.OrleansProviders;

/// <summary>Each grain of this class has at most one activation over all clusters. Silos need <c>UseMultiDcGlobalGrains</c>.</summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class GlobalGrainAttribute : Attribute;

/// <summary>
/// Each cluster has its own activations of this class, in spite of <see cref="MultiDcGlobalGrainOptions.AllApplicationGrains"/> or a base
/// class with <see cref="GlobalGrainAttribute"/>.
/// </summary>
[AttributeUsage(AttributeTargets.Class, Inherited = false)]
public sealed class ClusterGrainAttribute : Attribute;
