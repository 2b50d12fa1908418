namespace MultiDc.OrleansProviders;

/// <summary>The format in which a grain storage writes state. It always reads both.</summary>
public enum GrainStateFormat
{
    /// <summary>JSON, or the format of the <see cref="MultiDcStorageOptions.GrainStorageSerializer"/> that you have set.</summary>
    Json,

    /// <summary>
    /// Orleans' binary format, which is smaller and faster. A state that it cannot preserve is written as for <see cref="Json"/>.
    /// </summary>
    Binary,
}
