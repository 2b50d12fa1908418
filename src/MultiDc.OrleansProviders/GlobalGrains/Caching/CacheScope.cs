namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>Who may get a result from a cache, which runs none of the owner's call filters.</summary>
internal enum CacheScope
{
    /// <summary>A filter must see every call.</summary>
    None,

    /// <summary>The filters would decide in the same way again, but only for the same caller.</summary>
    OneCaller,

    /// <summary>The application has no filter for the call.</summary>
    AllCallers,
}
