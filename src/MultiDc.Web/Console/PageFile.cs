using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;

namespace MultiDc.Web.Console;

/// <summary>A file of the console's page, which is part of this library.</summary>
internal sealed class PageFile
{
    private static readonly Dictionary<string, string> Types = new()
    {
        [".html"] = "text/html; charset=utf-8",
        [".css"] = "text/css; charset=utf-8",
        [".js"] = "text/javascript; charset=utf-8",
        [".svg"] = "image/svg+xml",
        [".txt"] = "text/plain; charset=utf-8",
        [".woff2"] = "font/woff2",
    };

    private readonly byte[] content;
    private readonly string type;
    private readonly string tag;
    private readonly string caching;

    private PageFile(string name)
    {
        using var stream = typeof(PageFile).Assembly.GetManifestResourceStream($"page/{name}")!;
        content = new byte[stream.Length];
        stream.ReadExactly(content);
        type = Types[Path.GetExtension(name)];
        tag = $"\"{Convert.ToHexString(SHA256.HashData(content).AsSpan(0, 8))}\"";

        // Another silo, which may have another version, can serve the next file. So browsers ask each time.
        // But the tab's icon must also change when no silo answers.
        caching = name.StartsWith("icon-", StringComparison.Ordinal) ? "private, max-age=31536000" : "no-cache";
    }

    /// <summary>All files, by name.</summary>
    public static IReadOnlyDictionary<string, PageFile> All { get; } = typeof(PageFile).Assembly.GetManifestResourceNames()
        .Where(static name => name.StartsWith("page/", StringComparison.Ordinal))
        .Select(static name => name["page/".Length..]).ToDictionary(static name => name, static name => new PageFile(name));

    public Task WriteAsync(HttpContext context)
    {
        var headers = context.Response.Headers;
        headers.ETag = tag;
        headers.CacheControl = caching;
        if (context.Request.Headers.IfNoneMatch == tag)
        {
            context.Response.StatusCode = StatusCodes.Status304NotModified;
            return Task.CompletedTask;
        }

        context.Response.ContentType = type;
        context.Response.ContentLength = content.Length;
        return context.Response.Body.WriteAsync(content, context.RequestAborted).AsTask();
    }
}
