namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>Collects what one read finds in a state that another version of its class has written.</summary>
internal sealed class StateRead
{
    /// <summary>False if the state will not be written, so that it is not worth searching for unknown members.</summary>
    public bool PrecedesWrite { get; init; }

    /// <summary>The text of the stored <see cref="EnumTable"/>, if there is one.</summary>
    public string? StoredEnums { get; init; }

    /// <summary>Null if the stored enums are those of this version.</summary>
    public EnumTranslation? Enums { get; init; }

    public List<(object Owner, UnknownMember Member)> Unknown => field ??= [];

    /// <summary>Why no write can keep the unknown members.</summary>
    public string? Obstacle { get; set; }
}
