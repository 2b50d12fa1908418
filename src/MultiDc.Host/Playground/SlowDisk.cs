namespace MultiDc.Host.Playground;

/// <summary>
/// Imitates a slow disk on any operating system. The playground creates a file in a silo's folder, and the silo delays each flush while
/// that file exists.
/// </summary>
/// <param name="folder">The folder of the silo's configuration.</param>
internal sealed class SlowDisk(string folder)
{
    private static readonly TimeSpan FlushDelay = TimeSpan.FromMilliseconds(300);

    private readonly string marker = Path.Combine(folder, "slow-disk");

    public bool IsOn => File.Exists(marker);

    public void TurnOn()
    {
        PrivateFolder.Create(folder);
        File.WriteAllBytes(marker, []);
    }

    public void TurnOff()
    {
        if (IsOn)
        {
            File.Delete(marker);
        }
    }

    /// <summary>Blocks the store's thread, as a real disk would.</summary>
    public void DelayFlush()
    {
        if (IsOn)
        {
            Thread.Sleep(FlushDelay);
        }
    }
}
