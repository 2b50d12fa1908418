using MultiDc.CommandLine.Connecting;

namespace MultiDc.CommandLine;

/// <summary>What the commands use of the process around them.</summary>
internal sealed record Surroundings
{
    /// <summary>Standard input.</summary>
    public required Stream In { get; init; }

    /// <summary>Standard output: results, and nothing else.</summary>
    public required TextWriter Out { get; init; }

    /// <summary>Standard output, for bytes that are no text.</summary>
    public Func<Stream> OpenOut { get; init; } = Console.OpenStandardOutput;

    /// <summary>How many characters a line on the terminal has that shows <see cref="Out"/>; null: it is no terminal.</summary>
    public int? OutWidth { get; init; }

    /// <summary>Standard error: problems, progress and logs.</summary>
    public required TextWriter Error { get; init; }

    /// <summary>Whether a person looks at <see cref="Error"/>, so that progress is worth showing.</summary>
    public required bool ErrorIsTerminal { get; init; }

    /// <summary>Where <c>appsettings.json</c> is looked for.</summary>
    public required string WorkingFolder { get; init; }

    /// <summary>Reads a variable of the environment. Null if it is not set.</summary>
    public Func<string, string?> Variable { get; init; } = static _ => null;

    /// <summary>Begins to watch <see cref="Out"/>. The token is cancelled when nobody reads it any more.</summary>
    public Func<CancellationToken> WatchReader { get; init; } = static () => CancellationToken.None;

    /// <summary>Reaches a running MultiDc.</summary>
    public ClientConnect Connect { get; init; } = ClientConnector.ConnectAsync;

    /// <summary>The clock of a benchmark, and of a silo that waits to start.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Called when a silo or a load has started, and its threads are held up by that no more.</summary>
    public Action HasStarted { get; init; } = static () => { };

    /// <summary>The command line as the system has it; null: it does not tell.</summary>
    public byte[]? TypedArguments { get; init; }

    /// <summary>Those of this process.</summary>
    public static Surroundings OfProcess() => new()
    {
        In = Console.OpenStandardInput(),
        Out = Console.Out,
        OutWidth = Console.IsOutputRedirected || Console.WindowWidth <= 0 ? null : Console.WindowWidth,
        Error = Console.Error,
        ErrorIsTerminal = !Console.IsErrorRedirected,
        WorkingFolder = Directory.GetCurrentDirectory(),
        Variable = Environment.GetEnvironmentVariable,
        HasStarted = PoolThreads.LeaveRoom,
    };
}
