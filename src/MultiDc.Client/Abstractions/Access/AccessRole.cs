namespace MultiDc.Access;

/// <summary>What a user may do. Each right includes those before it. The numbers are on the wire.</summary>
public enum AccessRight
{
    /// <summary>Read and watch keys.</summary>
    Read = 1,

    /// <summary>Write and delete keys, and use locks and leases.</summary>
    Write = 2,

    /// <summary>Create, alter and drop keyspaces. On all keyspaces: also change silos, datacenters and the rights of others.</summary>
    Admin = 3,
}

/// <summary>A right of a user on the keys with a prefix. A user has one role for each keyspace and prefix.</summary>
/// <param name="User">The user, as in the common name of the certificate. <see cref="Everybody"/>: every user who has logged in.</param>
/// <param name="Keyspace">The keyspace. <see cref="AllKeyspaces"/>: all of them, also those that are created later.</param>
/// <param name="Prefix">
/// The prefix of the keys. It also covers the locks and semaphores whose names begin with it. Empty: all keys.
/// </param>
/// <param name="Right">The right.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.AccessRole")]
internal sealed record AccessRole(
    [property: Id(0)] string User, [property: Id(1)] string Keyspace, [property: Id(2)] string Prefix, [property: Id(3)] AccessRight Right)
{
    /// <summary>Stands for every user who has logged in.</summary>
    public const string Everybody = "*";

    /// <summary>Stands for all keyspaces.</summary>
    public const string AllKeyspaces = "*";

    /// <summary>The maximum length of a user's name in bytes of UTF-8.</summary>
    public const int MaxUserBytes = 128;

    /// <summary>Describes what is wrong with the role, in a sentence for people. Null if nothing is.</summary>
    public string? DescribeProblem() =>
        DescribeUserProblem(User)
        ?? (Keyspace != AllKeyspaces && (Keyspace is null || !Names.IsKeyspace(Keyspace) || Names.IsSystemKeyspace(Keyspace))
                ? $"'{Keyspace}' is not a valid keyspace name. A name has {Names.Rule}; '{AllKeyspaces}' stands for all"
            : Prefix is null ? "the prefix is missing"
            : UnicodeText.DescribeProblem(Prefix) is { } problem ? $"the prefix: {problem}"
            : System.Text.Encoding.UTF8.GetByteCount(Prefix) > KeyLimits.MaxKeyBytes ? $"a prefix has at most {KeyLimits.MaxKeyBytes} bytes"
            : !Enum.IsDefined(Right) ? $"there is no permission {Right}"
            : Right == AccessRight.Admin && Prefix.Length > 0
                ? "the 'admin' permission applies to whole keyspaces, so it cannot have a prefix"
            : null);

    /// <summary>Describes what is wrong with the name of a user. Null if nothing is.</summary>
    public static string? DescribeUserProblem(string? user) =>
        string.IsNullOrEmpty(user) ? "the user has no name"
        : UnicodeText.DescribeProblem(user) is { } problem ? $"the user's name: {problem}"
        : System.Text.Encoding.UTF8.GetByteCount(user) > MaxUserBytes ? $"a user's name has at most {MaxUserBytes} bytes"
        : user.Any(char.IsControl) ? "a user's name has no control characters"
        : null;
}
