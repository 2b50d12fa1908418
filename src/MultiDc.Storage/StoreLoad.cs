namespace MultiDc.Storage;

/// <summary>How much work a store has in the background.</summary>
/// <param name="pressure">See <see cref="Pressure"/>.</param>
/// <param name="isMerging">See <see cref="IsMerging"/>.</param>
public sealed class StoreLoad(double pressure, bool isMerging)
{
    /// <summary>No work.</summary>
    public static StoreLoad None { get; } = new(0, false);

    /// <summary>From 0, if the store keeps up, to 1, if it will soon stop all writes. Writers should slow down in between.</summary>
    public double Pressure => pressure;

    /// <summary>True while the store rewrites files. Its syncs may take long then.</summary>
    public bool IsMerging => isMerging;
}
