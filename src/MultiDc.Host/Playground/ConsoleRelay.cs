using System.Collections.Frozen;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.AspNetCore.Http.Features;
using MultiDc.Web;

namespace MultiDc.Host.Playground;

/// <summary>
/// Passes requests on to a silo that answers, so that the console outlives the datacenter which it kills. The visitor's headers stay as
/// they are: the silo judges him as if he had asked it himself.
/// </summary>
internal sealed class ConsoleRelay(PlaygroundCluster cluster, PlaygroundPorts ports, HttpClient http, CancellationToken stop)
{
    private static readonly FrozenSet<string> HeadersOfConnection = FrozenSet.Create<string>(
        StringComparer.OrdinalIgnoreCase, "Connection", "Expect", "Keep-Alive", "TE", "Transfer-Encoding", "Upgrade");

    public async Task PassOnAsync(HttpContext context)
    {
        if (cluster.ChooseSilo() is not var (datacenter, silent))
        {
            await RefuseAsync(context);
            return;
        }

        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, silent, stop);
        try
        {
            using var request = Copy(context, PlaygroundPorts.UrlOf(ports.WebOf(datacenter)));
            using var answer = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ending.Token);
            context.Response.StatusCode = (int)answer.StatusCode;
            foreach (var (name, values) in answer.Headers.NonValidated.Concat(answer.Content.Headers.NonValidated))
            {
                if (!HeadersOfConnection.Contains(name))
                {
                    context.Response.Headers[name] = values.ToArray();
                }
            }

            // A stream may have nothing to say yet.
            await context.Response.Body.FlushAsync(ending.Token);
            await answer.Content.CopyToAsync(context.Response.Body, ending.Token);
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException or OperationCanceledException)
        {
            if (context.Response.HasStarted || context.RequestAborted.IsCancellationRequested)
            {
                context.Abort();
            }
            else
            {
                context.Response.Clear();
                await RefuseAsync(context);
            }
        }
    }

    private static HttpRequestMessage Copy(HttpContext context, string web)
    {
        var request = new HttpRequestMessage(HttpMethod.Parse(context.Request.Method), web + context.Request.GetEncodedPathAndQuery());
        if (context.Features.GetRequiredFeature<IHttpRequestBodyDetectionFeature>().CanHaveBody)
        {
            request.Content = new StreamContent(context.Request.Body);
        }

        foreach (var (name, values) in context.Request.Headers.Where(static header => !HeadersOfConnection.Contains(header.Key)))
        {
            if (!request.Headers.TryAddWithoutValidation(name, values.AsEnumerable()))
            {
                request.Content?.Headers.TryAddWithoutValidation(name, values.AsEnumerable());
            }
        }

        return request;
    }

    private static Task RefuseAsync(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        return PlainText.WriteAsync(context, "no datacenter has answered. Try again. If all are killed, restart one: "
            + $"curl -X POST http://{context.Request.Host}{PlaygroundRoutes.Path}/datacenters/dc1/restart");
    }
}
