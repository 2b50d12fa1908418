namespace MultiDc.OrleansProviders;

/// <summary>Implement this interface in a global grain class that sets a <see cref="Deadline"/>.</summary>
public interface IDeadlineHandler
{
    /// <summary>
    /// Runs at least once for each deadline that is due, in turn with the grain's other calls. The deadline is removed when this method
    /// returns, or earlier by <see cref="DueDeadline.Done"/>. If the method throws, it is retried until it succeeds.
    /// </summary>
    /// <param name="deadline">The deadline.</param>
    /// <param name="cancellationToken">Cancelled when the activation has ended, or its deactivation can wait no longer.</param>
    Task OnDeadlineAsync(DueDeadline deadline, CancellationToken cancellationToken);
}
