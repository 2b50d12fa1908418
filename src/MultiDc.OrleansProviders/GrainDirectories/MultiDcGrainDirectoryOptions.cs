namespace MultiDc.OrleansProviders;

/// <summary>The options of a grain directory. They are named like the directory.</summary>
public sealed class MultiDcGrainDirectoryOptions : MultiDcProviderOptions;
