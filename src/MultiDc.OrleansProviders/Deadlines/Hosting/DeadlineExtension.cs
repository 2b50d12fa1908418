namespace MultiDc.OrleansProviders.Deadlines.Hosting;

/// <summary>Runs a deadline in a grain, in turn with its other calls.</summary>
[Alias("MultiDc.IDeadlineExtension"), GrainInterfaceType(DeadlineExtension.InterfaceName)]
internal interface IDeadlineExtension : IGrainExtension
{
    /// <inheritdoc cref="Runtime.GrainDeadlines.RunAsync"/>
    [Alias("Run")]
    Task<bool> RunAsync(string name, Guid id);
}

/// <summary>It keeps nothing in memory, so it does not keep a grain from following its callers.</summary>
internal sealed class DeadlineExtension(IGrainContext grain) : IDeadlineExtension
{
    public const string InterfaceName = "multidc.deadline.extension";

    public Task<bool> RunAsync(string name, Guid id) => DeadlineAccess.Of(grain).RunAsync(name, id);
}
