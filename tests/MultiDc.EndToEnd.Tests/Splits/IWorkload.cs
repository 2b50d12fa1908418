namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>One kind of write to the application of one datacenter, with a record of what was acknowledged.</summary>
internal interface IWorkload
{
    string Name { get; }

    ApplicationProcess Application { get; }

    /// <summary>The number of acknowledged writes.</summary>
    int Acknowledged { get; }

    /// <summary>Tries one write. It may fail.</summary>
    Task WriteAsync();

    /// <summary>Checks that every acknowledged write is visible to another process.</summary>
    Task RequireAllAsync(ApplicationProcess reader);
}
