import{$a as n}from"./chunk-RBW4NOWH.js";function r({values:t,label:o}){return t.map(e=>n("option",{value:e,children:o(e)},e))}export{r as a};
