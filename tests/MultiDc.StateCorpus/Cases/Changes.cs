namespace MultiDc.StateCorpus.Cases;

internal static class Changes
{
    /// <summary>Changes an object and returns it, so that a case can build its state in one expression.</summary>
    public static T After<T>(this T state, Action<T> change)
    {
        change(state);
        return state;
    }
}
