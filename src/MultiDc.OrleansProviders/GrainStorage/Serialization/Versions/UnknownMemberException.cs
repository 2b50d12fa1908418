namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>A write cannot keep a stored member that the class does not have.</summary>
internal sealed class UnknownMemberException(string message) : Exception(message)
{
    public static UnknownMemberException Of(UnknownMember member, string reason) => new(Describe(member.Name, reason));

    public static string Describe(string member, string reason) =>
        $"It would lose the stored member '{member}', which this version of the class does not have, because {reason}. "
        + "Let a version that has the member write the state. To remove the member, declare it with [Newtonsoft.Json.JsonIgnore].";
}
