using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Operations;

internal enum Removal
{
    NotChosen,
    Remove,

    /// <summary>The subscription is implicit, and its stream would create it again.</summary>
    WouldReturn,
}

/// <summary>Decides which subscriptions an operator removes. A subscription must meet all criteria that are set.</summary>
internal sealed record SubscriptionChoice(StreamName? Stream, Guid? Subscription, string? Class, string? Cluster, bool OnlyAbsent)
{
    /// <summary>True if the class as a whole is chosen, so that it no longer counts as an implicit consumer.</summary>
    public bool RetiresClass => this is { Class: not null, Stream: null, Cluster: null, OnlyAbsent: false };

    /// <summary>True if the choice ends all subscriptions of a class, including the implicit ones that idle streams do not store.</summary>
    public bool Ends(GrainType type, ApplicationView view) =>
        RetiresClass && GlobalTypes.NameOf(type) == Class && !view.ConsumerHostsOf(type).Any();

    /// <summary>Why the command must not run now. Null if it may.</summary>
    public string? FindObjection(ApplicationView view)
    {
        if (Cluster is null)
        {
            return null;
        }

        if (view.Clusters.Contains(Cluster))
        {
            return $"cluster '{Cluster}' is still running. Stop its silos first";
        }

        return Class is null && view.Silos.Count == 0
            ? "no silo is running, so it is unknown which classes are global and outlive their cluster. Start one, or add --class"
            : null;
    }

    public Removal Judge(SubscriptionRecord record, ApplicationView view)
    {
        var subscriber = record.Subscriber;
        var type = subscriber.ToGrainId().Type;
        var name = GlobalTypes.NameOf(type);
        if ((Subscription is { } id && subscriber.Id != id) || (Class is not null && name != Class) || (OnlyAbsent && !record.IsAbsent))
        {
            return Removal.NotChosen;
        }

        // A global grain gets its events wherever it runs.
        if (Cluster is not null && (subscriber.Cluster != Cluster || view.IsReportedAsGlobal(type)))
        {
            return Removal.NotChosen;
        }

        // A class that still runs has only lost an attribute, so its other subscriptions are in use.
        var isRunning = view.ConsumerHostsOf(type).Any();
        if (RetiresClass && isRunning && !(subscriber.IsImplicit && record.IsAbsent))
        {
            return Removal.NotChosen;
        }

        var staysRecorded = !RetiresClass && view.Consumers.Values.Any(one => one.Type == name);
        var isServed = isRunning && !record.IsAbsent;
        return subscriber.IsImplicit && (staysRecorded || isServed) ? Removal.WouldReturn : Removal.Remove;
    }
}
