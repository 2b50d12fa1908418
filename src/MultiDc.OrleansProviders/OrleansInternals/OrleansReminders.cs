using MultiDc.Client.OrleansInternals;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>The internals of Orleans' reminder service.</summary>
internal static class OrleansReminders
{
    public static readonly NamedPackage Package = new("Orleans.Runtime")
    {
        Warning = "If the clock is set back, reminders may pause until it has caught up.",
    };

    private static readonly NamedMember RingRange = Package.Declare(typeof(GrainService).FullName!).Value<IRingRange>("RingRange");

    /// <summary>The range of grains for which a silo's service is responsible. The property is protected.</summary>
    public static IRingRange RangeOf(GrainService service) => RingRange.Get<IRingRange>(service);
}
