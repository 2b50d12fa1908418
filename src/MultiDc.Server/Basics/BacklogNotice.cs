namespace MultiDc.Server.Basics;

/// <summary>What a replica says about the backlog in each of its frames. Its pump changes it.</summary>
internal sealed class BacklogNotice
{
    /// <inheritdoc cref="ReplicaFrame.NeededFrom"/>
    public ulong NeededFrom { get; set; }

    /// <inheritdoc cref="ReplicaFrame.UrgentOffset"/>
    public ulong UrgentOffset { get; set; }

    /// <inheritdoc cref="ReplicaFrame.Unserved"/>
    public ulong Unserved { get; set; }
}
