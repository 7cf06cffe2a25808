import{$a as n}from"./chunk-S4TB25FV.js";function r({values:t,label:o}){return t.map(e=>n("option",{value:e,children:o(e)},e))}export{r as a};
