using Microsoft.Extensions.Options;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Access;

/// <summary>Knows the rights of all users. Until it is ready, the silo serves only administrators.</summary>
internal sealed class AccessKeeper(
    IOptions<MultiDcOptions> options, SystemShards shards, StoredAccess stored, TimeProvider time, ILogger<AccessKeeper> logger)
    : RecordKeeper<AccessRecord>(Key, "the permissions of users", AccessRecord.Empty, options.Value, shards, stored, time, logger)
{
    /// <summary>The key of the record in the ring's shard.</summary>
    internal static readonly byte[] Key = "access"u8.ToArray();

    private volatile AccessPolicy policy = new(options.Value.Access.Administrators, AccessRecord.Empty);

    /// <summary>The users who may do everything.</summary>
    public IEnumerable<string> Administrators { get; } = options.Value.Access.Administrators;

    /// <summary>What the users may do, as far as the silo knows.</summary>
    public AccessPolicy Policy => policy;

    protected override void Use(AccessRecord record) => policy = new(Administrators, record);

    protected override string? DescribeExcess(AccessRecord record, int sizeBytes) =>
        record.Roles.Length > AccessRecord.MaxRoles || sizeBytes > KeyLimits.MaxValueBytes
            ? $"there is room for {AccessRecord.MaxRoles} roles, or {KeyLimits.MaxValueBytes} bytes of them. "
                + "Use prefixes, or one user for several programs"
            : null;

    protected override byte[] Serialize(AccessRecord record) => AccessRecordJson.Serialize(record);

    protected override AccessRecord Deserialize(ReadOnlySpan<byte> bytes) => AccessRecordJson.Deserialize(bytes);

    protected override bool IsOfLaterFormat(ReadOnlySpan<byte> bytes) => AccessRecordJson.IsOfLaterFormat(bytes);
}
