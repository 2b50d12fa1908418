namespace MultiDc.Client;

/// <summary>How a transaction has ended, and what its function has returned.</summary>
/// <typeparam name="T">The type of the function's result.</typeparam>
public sealed class TransactionResult<T>
{
    private readonly string keyspace;

    internal TransactionResult(string keyspace, WriteResult outcome, T? value, int attempts) =>
        (this.keyspace, Outcome, Value, Attempts) = (keyspace, outcome, value, attempts);

    /// <summary>
    /// <see cref="Applied"/>, <see cref="Rejected"/> or <see cref="Unknown"/>. The revision is that of the writes, and 0 without any.
    /// </summary>
    public WriteResult Outcome { get; }

    /// <summary>The function's result if the outcome is <see cref="Applied"/>. Otherwise the type's default.</summary>
    public T? Value { get; }

    /// <summary>How often the function has run.</summary>
    public int Attempts { get; }

    /// <summary>Returns the function's result if the transaction was applied.</summary>
    /// <exception cref="MultiDcRejectedException">The transaction did not happen and never will.</exception>
    /// <exception cref="MultiDcOutcomeUnknownException">The transaction may have happened.</exception>
    public T EnsureApplied()
    {
        Outcome.EnsureApplied(keyspace);
        return Value!;
    }

    /// <summary>The outcome and the number of attempts.</summary>
    public override string ToString() =>
        ResultText.OfRecord("TransactionResult", (nameof(Outcome), Outcome), (nameof(Attempts), Attempts));
}
