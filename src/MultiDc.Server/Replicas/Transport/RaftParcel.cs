using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>Messages of one silo's replicas to replicas of one datacenter: frames of many shards in one call.</summary>
/// <param name="Frames">The frames, in the order in which they were sent.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.RaftParcel")]
internal sealed record RaftParcel([property: Id(0)] ImmutableArray<ReplicaFrame> Frames);
