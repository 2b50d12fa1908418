using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;

/// <summary>Ranks the differences, to choose among ways of storing a state. Strict checks refuse all, and others only a loss.</summary>
internal enum Severity
{
    /// <summary>No format avoids it, or it follows from lenient checks.</summary>
    Expected,

    /// <summary>It may be harmless.</summary>
    Doubtful,

    /// <summary>Data would be lost.</summary>
    Loss,
}

/// <summary>What differs, which determines the remedy.</summary>
internal enum Cause
{
    Value,
    Comparer,
    NumberType,
    Resource,

    /// <summary>An <c>[OnDeserialized]</c> method has changed a stored private member.</summary>
    Callback,
}

/// <summary>A value that does not read back as it was written.</summary>
internal sealed record Difference(StatePath Path, Severity Severity, Cause Cause)
{
    /// <summary>False if only the type of a number differs, or a member that no format stores.</summary>
    public bool IsInStoredData => Cause is not (Cause.NumberType or Cause.Resource);

    /// <summary>The fact and its remedy. It contains no keys or values, which may be confidential.</summary>
    public string Describe()
    {
        const string OrIgnore = "or mark it with [Newtonsoft.Json.JsonIgnore] if it need not be stored";
        if (Path.IsConverted)
        {
            return $"{Path} is changed by its JSON converter. Correct the converter, or assign only values that it preserves.";
        }

        return Cause switch
        {
            Cause.Comparer =>
                $"{Path} loses its comparer. Set the comparer in the member's initializer, or mark its class with [GenerateSerializer].",
            Cause.NumberType => $"{Path} is declared as object, so its number is read as a long or a double. Declare the specific type.",
            Cause.Resource => $"{Path} holds a service or another object of this process. Mark it with [Newtonsoft.Json.JsonIgnore].",
            _ => $"{Path} does not keep its value. Give it a simpler type or a JsonConverter, {OrIgnore}.",
        };
    }
}
