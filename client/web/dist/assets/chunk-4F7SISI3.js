import{Pa as n}from"./chunk-CDUUE3VP.js";function i({icon:o,label:e,disabled:t=!1,onClick:l}){return n("button",{type:"button",class:"plain",disabled:t,onClick:l,children:[o,e]})}export{i as a};
