using System.Text.Json;
using Microsoft.Extensions.Configuration;
using MultiDc.Routing.Settings;

namespace MultiDc.CommandLine;

/// <summary>Reads a JSON configuration file and says plainly what is wrong with it.</summary>
internal static class ConfigurationFile
{
    /// <summary>The greatest size of the file.</summary>
    public const int MaxBytes = 8 * 1024 * 1024;

    /// <exception cref="CommandException">It is not there, not readable or not JSON.</exception>
    public static IConfiguration Read(string path)
    {
        if (!File.Exists(path))
        {
            throw new CommandException(ExitCode.WrongConfiguration, $"configuration file {path} does not exist");
        }

        try
        {
            // A pipe or a device does not tell its length.
            using var file = File.OpenRead(path);
            var content = GC.AllocateUninitializedArray<byte>(MaxBytes + 1);
            var length = file.ReadAtLeast(content, content.Length, throwOnEndOfStream: false);
            using var stream = length <= MaxBytes
                ? new MemoryStream(content, 0, length) : throw new InvalidDataException($"it has more than {MaxBytes} bytes");
            var configuration = new ConfigurationBuilder().AddJsonStream(stream).Build();
            ConfigFolder.Expand(configuration, path);
            return configuration;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or FormatException or InvalidDataException or JsonException)
        {
            throw new CommandException(ExitCode.WrongConfiguration, Describe(path, exception), exception);
        }
    }

    private static string Describe(string path, Exception exception)
    {
        for (var cause = exception; cause is not null; cause = cause.InnerException)
        {
            // The reader counts lines and bytes from zero; its message repeats them.
            if (cause is JsonException { LineNumber: { } line, BytePositionInLine: { } position })
            {
                var end = cause.Message.IndexOf(" LineNumber:", StringComparison.Ordinal);
                return $"{path}:{line + 1}:{position + 1}: is not valid JSON: {(end < 0 ? cause.Message : cause.Message[..end])}";
            }
        }

        return $"configuration file {path} cannot be read: {exception.Message}";
    }
}
