using System.Globalization;
using System.Text;
using System.Text.Json;
using MultiDc.Grains;

namespace MultiDc.Backup;

/// <summary>Silos find a grain's deadline by its mark, which has the same value. So a restore of single grains must write both.</summary>
internal static class DeadlineMarks
{
    /// <summary>The write of the mark, if the operation stores a deadline. Otherwise null.</summary>
    public static PutOperation? For(WriteOperation operation)
    {
        if (operation is not PutOperation put || OrleansKey.Of(put.Key.Span, put.Value.Span) is not { Kind: OrleansKeyKind.Deadline } key)
        {
            return null;
        }

        try
        {
            var stored = JsonSerializer.Deserialize<Stored>(put.Value.Span["1:".Length..], JsonSerializerOptions.Web);
            return stored is { At: { } at, Id: { } id } ? new(Encoding.UTF8.GetBytes(MarkOf(key, at, id)), put.Value) : null;
        }
        catch (JsonException)
        {
            // It only resembles a deadline.
            return null;
        }
    }

    private static string MarkOf(OrleansKey key, long at, Guid id) =>
        string.Create(CultureInfo.InvariantCulture, $"{key.Application}/due/{at:D15}/{{{key.Grain}}}/{id:N}");

    private sealed record Stored(long? At, Guid? Id);
}
