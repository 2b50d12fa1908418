using System.Collections.Immutable;

namespace MultiDc.Ring;

// Keyspaces of registers, and their acceptors.
public sealed partial record RingSnapshot
{
    /// <summary>The keyspace of registers that has an acceptor's group, among its present or next ones. Null if none has.</summary>
    internal KeyspaceDescriptor? FindOwnerOf(string group) =>
        Names.IsAcceptor(group) ? Keyspaces.FirstOrDefault(keyspace => keyspace.FindAcceptor(group) is not null) : null;

    /// <summary>True if a keyspace of registers has this <see cref="KeyspaceDescriptor.Group"/>. No replica has that name.</summary>
    internal bool HasRegistersAs(string group) =>
        TryGetKeyspace(Names.KeyspaceOf(group), out var keyspace) && keyspace.HasRegisters && keyspace.Group == group;

    /// <summary>
    /// Begins a rebuild: the keyspace gets <see cref="KeyspaceDescriptor.NextAcceptors"/> of a new generation. Those of an earlier rebuild
    /// that has not finished are erased.
    /// </summary>
    /// <param name="name">The keyspace.</param>
    /// <param name="datacenters">The datacenters of the next acceptors, in any order. Default or empty: the present ones.</param>
    /// <exception cref="KeyNotFoundException">There is no such keyspace.</exception>
    /// <exception cref="ArgumentException">It has no registers, or would not be valid.</exception>
    internal RingSnapshot WithRebuildBegun(string name, ImmutableArray<DatacenterId> datacenters = default)
    {
        if (!TryGetKeyspace(name, out var present))
        {
            throw new KeyNotFoundException($"there is no keyspace '{name}'");
        }

        if (!present.HasRegisters)
        {
            throw new ArgumentException(
                $"keyspace '{name}' has Raft shards, which need no rebuild. Change their replicas with 'multidc keyspace alter'");
        }

        AcceptorSet next = new(Next.Value, datacenters.IsDefaultOrEmpty ? present.Datacenters : [.. datacenters.Order()]);
        return (present with { Datacenters = next.Datacenters }).DescribeProblem() is { } problem
            ? throw new ArgumentException(problem)
            : With(present, present with { NextAcceptors = next }) with { LastDrop = present.NextAcceptors is null ? LastDrop : Next };
    }

    /// <summary>
    /// Finishes a rebuild: the next acceptors become the present ones, and the former ones are erased. Returns the same snapshot if the
    /// generation is the present one already.
    /// </summary>
    /// <param name="name">The keyspace.</param>
    /// <param name="generation">The generation that has got all keys.</param>
    /// <exception cref="KeyNotFoundException">There is no such keyspace.</exception>
    /// <exception cref="ArgumentException">The generation is not the next one.</exception>
    internal RingSnapshot WithRebuildFinished(string name, ulong generation) =>
        !TryGetKeyspace(name, out var present) ? throw new KeyNotFoundException($"there is no keyspace '{name}'")
        : present.HasRegisters && present.AcceptorGeneration == generation ? this
        : present.NextAcceptors is not { } next || next.Generation != generation
            ? throw new ArgumentException($"another rebuild of keyspace '{name}' has begun meanwhile, or the keyspace was created again")
        : With(present, present with { Datacenters = next.Datacenters, AcceptorGeneration = generation, NextAcceptors = null })
            with { LastDrop = Next };

    /// <summary>Gives up a rebuild that has sealed nothing. Returns the same snapshot if the generation is not the next one.</summary>
    internal RingSnapshot WithRebuildCancelled(string name, ulong generation) =>
        TryGetKeyspace(name, out var present) && present.NextAcceptors?.Generation == generation
            ? With(present, present with { NextAcceptors = null }) with { LastDrop = Next } : this;

    /// <summary>Returns the same snapshot if the datacenter has no acceptors. Only a rebuild takes them away.</summary>
    /// <param name="datacenter">The datacenter.</param>
    /// <param name="successor">The datacenter that shall have them instead. Null: none.</param>
    /// <exception cref="ArgumentException">It has.</exception>
    internal RingSnapshot WithNoAcceptorsIn(DatacenterId datacenter, DatacenterId? successor = null)
    {
        string[] rebuilds =
        [
            .. from keyspace in Keyspaces
               where keyspace.HasRegisters && keyspace.Groups.Any(acceptor => acceptor.Datacenters.Contains(datacenter))
               let others = keyspace.Datacenters.Remove(datacenter).Union(successor is { } next ? [next] : []).Order()
               select $"'multidc keyspace rebuild {keyspace.Name} --datacenters {(others.Any() ? string.Join(',', others) : "NAMES")}'",
        ];
        return rebuilds.Length == 0 ? this : throw new ArgumentException(
            $"datacenter '{datacenter}' has acceptors of registers. Move them first, with {string.Join(" and ", rebuilds)}");
    }
}
