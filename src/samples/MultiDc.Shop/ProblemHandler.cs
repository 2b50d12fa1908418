using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Mvc;

namespace MultiDc.Shop;

/// <summary>
/// No majority of datacenters answered in time. The caller may repeat the same request, to this web app or to that of another datacenter.
/// Its request id ensures that it happens only once.
/// </summary>
/// <param name="mayHaveHappened">True if the request may have happened, or may still happen.</param>
/// <param name="detail">Why, in a sentence for people.</param>
internal sealed class ShopUnavailableException(bool mayHaveHappened, string detail) : Exception(detail)
{
    public bool MayHaveHappened => mayHaveHappened;
}

/// <summary>Reports why a request was not decided. It never reports an unknown outcome as a failure.</summary>
internal sealed class ProblemHandler(IProblemDetailsService problems) : IExceptionHandler
{
    public ValueTask<bool> TryHandleAsync(HttpContext context, Exception exception, CancellationToken cancellationToken)
    {
        var problem = new ProblemDetails { Detail = exception.Message };
        switch (exception)
        {
            case BadHttpRequestException bad:
                problem.Status = bad.StatusCode;
                break;
            case ShopUnavailableException unavailable:
                problem.Status = StatusCodes.Status503ServiceUnavailable;
                problem.Extensions["outcome"] = unavailable.MayHaveHappened ? "unknown" : "notDone";
                context.Response.Headers.RetryAfter = "1";
                break;
            default:
                return ValueTask.FromResult(false);
        }

        context.Response.StatusCode = problem.Status.Value;
        return problems.TryWriteAsync(new() { HttpContext = context, ProblemDetails = problem });
    }
}
