namespace MultiDc.OrleansProviders.OrleansInternals;

internal enum TransactionStep
{
    /// <summary>The called grain starts a transaction, and ends it before it responds.</summary>
    Begin,

    /// <summary>The method runs in its caller's transaction.</summary>
    Join,

    /// <summary>A message of the commit protocol that others will follow.</summary>
    Prepare,

    /// <summary>The last message of the commit protocol that the called grain gets.</summary>
    End,
}

/// <summary>The part that a call plays in a transaction. The id is empty for <see cref="TransactionStep.Begin"/>.</summary>
internal readonly record struct TransactionCall(TransactionStep Step, Guid Id);
