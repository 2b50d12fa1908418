using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace MultiDc.Trials.Drills;

/// <summary>A command from a drill to one of its processes. To add one, declare a record whose name ends with "Order".</summary>
internal abstract record Order;

/// <summary>An order that has a result.</summary>
internal abstract record Order<TResult> : Order
{
    [SuppressMessage("Performance", "CA1822", Justification = "The instance determines the type of the result.")]
    public Answer Answer(TResult result) => new(JsonSerializer.Serialize(result));
}

/// <summary>The reply to an order, as one line.</summary>
internal sealed record Answer(string Line)
{
    /// <summary>The reply to an order that has no result.</summary>
    public static readonly Answer Done = new("");

    // No JSON value starts with this character.
    private const char FailureMark = '!';

    public static Answer Failed(string reason) => new($"{FailureMark}{JsonSerializer.Serialize(reason)}");

    /// <exception cref="DrillFailedException">The process could not carry out the order.</exception>
    public void ThrowIfFailed()
    {
        if (Line.StartsWith(FailureMark))
        {
            throw new DrillFailedException(JsonSerializer.Deserialize<string>(Line[1..])!);
        }
    }

    public TResult Read<TResult>()
    {
        ThrowIfFailed();
        return JsonSerializer.Deserialize<TResult>(Line)!;
    }
}

/// <summary>Starts the load.</summary>
internal sealed record WorkOrder : Order;

/// <summary>Stops the load.</summary>
internal sealed record RestOrder : Order;

/// <summary>Counts the successful operations of each kind of load.</summary>
internal sealed record SuccessesOrder : Order<long[]>;
