namespace MultiDc.OrleansProviders;

/// <summary>Each grain of this class has at most one activation over all clusters. Silos need <c>UseMultiDcGlobalGrains</c>.</summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class GlobalGrainAttribute : Attribute;

/// <summary>
/// Each cluster has its own activations of this class, even if a base class has <see cref="GlobalGrainAttribute"/>. They share the stored
/// state, so one can answer from outdated memory after another has written.
/// </summary>
[AttributeUsage(AttributeTargets.Class, Inherited = false)]
public sealed class ClusterGrainAttribute : Attribute;
