using System.Text;
using MultiDc.Host.Applications;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Operations;
using MultiDc.Ring;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Streams;

/// <summary>Reads streams for the console, with the visitor's permissions.</summary>
internal sealed class ConsoleStreams : IStreamCatalog
{
    private const int RowsPerPage = 25;
    private const int ExaminedPerPage = 20_000;
    private const int KeysPerRead = 500;

    public Task<StreamPage> ListAsync(DataReader reader, StreamsRequest request, CancellationToken cancellationToken) =>
        ReadAsync(reader, request, pages => pages.ListAsync(NameOf(request.After), request.Behind), cancellationToken);

    public async Task<SubscriptionPage> ListSubscriptionsAsync(
        DataReader reader, StreamsRequest request, CancellationToken cancellationToken)
    {
        var stream = NameOf(request.Stream) ?? throw DataProblemException.Invalid("name a stream");
        var page = await ReadAsync(
            reader, request, pages => pages.ListSubscriptionsAsync(stream, request.After, request.Behind), cancellationToken);
        return page ?? new([], null);
    }

    public Task<ParkedPage> ListParkedAsync(DataReader reader, StreamsRequest request, CancellationToken cancellationToken) =>
        ReadAsync(reader, request, pages => pages.ListParkedAsync(NameOf(request.Stream), null, request.After), cancellationToken);

    private static StreamName? NameOf(string? text) => string.IsNullOrWhiteSpace(text) ? null : new(text);

    private static async Task<T> ReadAsync<T>(
        DataReader reader, StreamsRequest request, Func<StreamPages, Task<T>> read, CancellationToken stop)
    {
        var keyspace = reader.OpenToList(request.Keyspace);
        var scanner = new VisitorScanner(reader, keyspace, stop);
        if (request.Application is not { } application || !ApplicationKeys.IsName(application))
        {
            throw DataProblemException.Invalid($"an application's name has 1 to {Names.MaxLength} letters, digits, dots, - and _");
        }

        try
        {
            var inspector = new StreamInspector(scanner, new(new(application)), reader.Time);
            var keyTypes = await new VisitorRecords(reader, keyspace, application, stop).ReadKeyTypesAsync();
            return await read(new(inspector, RowsPerPage) { MaxExamined = ExaminedPerPage, KeyTypes = keyTypes });
        }
        catch (OrleansException unreadable)
        {
            throw DataProblemException.Invalid(unreadable.Message);
        }
    }

    private sealed class VisitorScanner(DataReader reader, KeyspaceDescriptor keyspace, CancellationToken stop) : IKeyScanner
    {
        public IAsyncEnumerable<KeyValueEntry> ScanAsync(string prefix, string? after) =>
            reader.ScanAsync(keyspace, Encoding.UTF8.GetBytes(prefix), BytesOf(after), stop);

        public async IAsyncEnumerable<KeyValueEntry> ScanWithoutValuesAsync(string prefix, string? after)
        {
            var last = BytesOf(after);
            do
            {
                var page = await reader.ListAsync(keyspace, Encoding.UTF8.GetBytes(prefix), last, KeysPerRead, stop);
                foreach (var entry in page)
                {
                    yield return entry;
                }

                last = page.Count == KeysPerRead ? page[^1].Key.ToArray() : null;
            }
            while (last is not null);
        }

        private static byte[]? BytesOf(string? key) => key is null ? null : Encoding.UTF8.GetBytes(key);
    }
}
