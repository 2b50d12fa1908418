namespace MultiDc.Client.Hosting;

/// <summary>
/// Lets a client without configuration find all datacenters of <c>multidc playground</c>, also while the first one is killed. The
/// playground locks an empty file of its user. The lock ends with its process, so a file that is left behind means nothing.
/// </summary>
internal static class LocalPlayground
{
    /// <summary>The connection string of a playground on the usual ports.</summary>
    public const string Gateways = $"{ConnectionString.LocalSilo},dc2=127.0.0.1:30001,dc3=127.0.0.1:30002";

    /// <summary>The file that it locks.</summary>
    public static string LockFile => Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify),
        "multidc-playground.lock");

    /// <summary>The connection string of the system on this machine: the playground if one runs, or else the local silo.</summary>
    public static string FindSystem() => IsLocked(LockFile) ? Gateways : ConnectionString.LocalSilo;

    /// <summary>Locks the file until the result is disposed.</summary>
    public static IDisposable Lock(string file)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(file))!);
        return File.OpenHandle(file, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, FileOptions.DeleteOnClose);
    }

    public static bool IsLocked(string file)
    {
        try
        {
            if (File.Exists(file))
            {
                File.OpenHandle(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite).Dispose();
            }

            return false;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // .NET has no exception of its own for a lock.
            return exception is IOException and not FileNotFoundException;
        }
    }
}
