import{g as a,h as b}from"./chunk-OYNI5HW4.js";import"./chunk-CGSIM7MQ.js";export{b as Graph,a as pollMs};
