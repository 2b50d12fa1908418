namespace MultiDc.Host.Locking;

/// <summary>What <c>multidc lock</c> shall run, and how.</summary>
/// <param name="Words">The path of the program, and its arguments. For <see cref="LinuxJob"/> they are <see cref="RawText"/>.</param>
/// <param name="SignalsCommandOnly">True if the processes below the command get no signals while it runs.</param>
/// <param name="WaitsForAll">True if the lock stays for the processes that the command leaves behind, also without a signal.</param>
internal sealed record LockedCommand(string[] Words, bool SignalsCommandOnly, bool WaitsForAll)
{
    public const string TokenVariable = "MULTIDC_LOCK_TOKEN";
}
